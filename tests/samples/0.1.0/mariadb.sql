/*M!999999\- enable the sandbox mode */ 

CREATE DATABASE /*!32312 IF NOT EXISTS*/ `db_default_mysql_orders_qvr5exwdurxbin5sci4t` /*!40100 DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci */;

USE `db_default_mysql_orders_qvr5exwdurxbin5sci4t`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `notes` (
  `note` varchar(12) CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci NOT NULL
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `notes` VALUES
('mysql-orders');

CREATE DATABASE /*!32312 IF NOT EXISTS*/ `db_default_mysql_retained_yjgpfa5peu7ql766iq4m` /*!40100 DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci */;

USE `db_default_mysql_retained_yjgpfa5peu7ql766iq4m`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `notes` (
  `note` varchar(14) CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci NOT NULL
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `notes` VALUES
('mysql-retained');

CREATE DATABASE /*!32312 IF NOT EXISTS*/ `db_legacy` /*!40100 DEFAULT CHARACTER SET latin1 COLLATE latin1_swedish_ci */;

USE `db_legacy`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `notes` (
  `note` varchar(14) CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci NOT NULL
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `notes` VALUES
('mysql-imported');

CREATE DATABASE /*!32312 IF NOT EXISTS*/ `db_locked` /*!40100 DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci */;

USE `db_locked`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `notes` (
  `note` varchar(12) CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci NOT NULL
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `notes` VALUES
('mysql-locked');

CREATE DATABASE /*!32312 IF NOT EXISTS*/ `externaldatabase` /*!40100 DEFAULT CHARACTER SET latin1 COLLATE latin1_swedish_ci */;

USE `externaldatabase`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `records` (
  `name` varchar(64) NOT NULL,
  `record` mediumtext NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `records` VALUES
('db_default_mysql_orders_qvr5exwdurxbin5sci4t','{\"format\":1,\"name\":\"mysql-orders\",\"sizeGb\":20,\"tags\":{\"kubernetes.io/cr-name\":\"mysql-orders\",\"db.my.domain/uid\":\"c89e01dc-1f36-9e55-5f88-a22163f7da77\",\"db.my.domain/namespace\":\"default\",\"db.my.domain/namespace-uid\":\"72836b6e-ce28-ea40-0cef-b22a1504ac2d\",\"db.my.domain/class\":\"mysql\",\"db.my.domain/cluster\":\"cee6c897-4bbb-19bd-5fec-6f25dfa82363\",\"db.my.domain/incarnation\":\"1\",\"db.my.domain/managed-by\":\"externaldatabase-operator\",\"db.my.domain/policies\":\"onMissing=Report recoveryWindow=36500d secrets=383d5091:6326b65a:63c1b0a9\"},\"createdAt\":\"2026-12-31T00:39:17.919Z\",\"user\":\"edb_fb4d8fee5ced50e649646d84a6ad\",\"request\":\"nmXIsoF5hx41r20kafGrAQ\",\"charset\":{\"encoding\":\"utf8mb4\"},\"server\":\"14391057893526557982\",\"address\":\"127.0.0.1:26592\",\"ownsData\":true,\"logins\":[0,2,4,3,5,1],\"users\":[{\"user\":\"reader\",\"access\":\"ReadOnly\"},{\"user\":\"writer\",\"access\":\"ReadWrite\"}],\"lastSlot\":2,\"connectionLimit\":30,\"shares\":[{\"name\":\"reader\"},{\"name\":\"writer\",\"connectionLimit\":5}]}'),
('db_default_mysql_retained_yjgpfa5peu7ql766iq4m','{\"format\":1,\"name\":\"mysql-retained\",\"sizeGb\":20,\"tags\":{\"kubernetes.io/cr-name\":\"mysql-retained\",\"db.my.domain/uid\":\"5828d534-bf9f-eafd-b6aa-5f4e9e6b33ee\",\"db.my.domain/namespace\":\"default\",\"db.my.domain/namespace-uid\":\"72836b6e-ce28-ea40-0cef-b22a1504ac2d\",\"db.my.domain/class\":\"mysql\",\"db.my.domain/cluster\":\"cee6c897-4bbb-19bd-5fec-6f25dfa82363\",\"db.my.domain/incarnation\":\"1\",\"db.my.domain/managed-by\":\"externaldatabase-operator\",\"db.my.domain/policies\":\"deletionPolicy=Retain onMissing=Report recoveryWindow=36500d\",\"db.my.domain/retained\":\"5828d534-bf9f-eafd-b6aa-5f4e9e6b33ee\",\"db.my.domain/original\":\"14391057893526557982/db_default_mysql_retained_yjgpfa5peu7ql766iq4m\"},\"createdAt\":\"2026-12-31T00:39:19.688Z\",\"user\":\"edb_d0a9c94d229b7a62e53646a24cef\",\"usernames\":{\"edb_d0a9c94d229b7a62e53646a24cef\":\"db_retained\"},\"request\":\"at5I-wTPAVY2H8fmMBXuy2\",\"charset\":{\"encoding\":\"utf8mb4\"},\"server\":\"14391057893526557982\",\"address\":\"127.0.0.1:26592\",\"ownsData\":true,\"logins\":[0],\"connectionLimit\":30}'),
('db_legacy','{\"format\":1,\"name\":\"db_legacy\",\"sizeGb\":20,\"tags\":{\"kubernetes.io/cr-name\":\"mysql-imported\",\"db.my.domain/uid\":\"db07c180-dde1-2ccc-2e37-6b73c6347eff\",\"db.my.domain/namespace\":\"default\",\"db.my.domain/namespace-uid\":\"72836b6e-ce28-ea40-0cef-b22a1504ac2d\",\"db.my.domain/class\":\"mysql\",\"db.my.domain/cluster\":\"cee6c897-4bbb-19bd-5fec-6f25dfa82363\",\"db.my.domain/incarnation\":\"1\",\"db.my.domain/managed-by\":\"externaldatabase-operator\",\"db.my.domain/original\":\"14391057893526557982/db_legacy\",\"db.my.domain/adopted\":\"db07c180-dde1-2ccc-2e37-6b73c6347eff\",\"db.my.domain/policies\":\"recoveryWindow=36500d\"},\"createdAt\":\"1970-01-01T00:00:00.000Z\",\"user\":\"edb_0de381db26199ffb5f884f6bdf2b\",\"formerUsers\":[],\"address\":\"127.0.0.1:26592\",\"ownsData\":true,\"logins\":[0],\"connectionLimit\":30}'),
('db_locked','{\"format\":1,\"probePassword\":\"f9ed8da4-f38e-48fe-9159-783b41a8dd99\",\"name\":\"mysql-locked\",\"sizeGb\":20,\"tags\":{\"kubernetes.io/cr-name\":\"mysql-locked\",\"db.my.domain/uid\":\"952b9412-c641-caa9-62cb-fe6181f3a2c3\",\"db.my.domain/namespace\":\"default\",\"db.my.domain/namespace-uid\":\"72836b6e-ce28-ea40-0cef-b22a1504ac2d\",\"db.my.domain/class\":\"mysql\",\"db.my.domain/cluster\":\"cee6c897-4bbb-19bd-5fec-6f25dfa82363\",\"db.my.domain/incarnation\":\"1\",\"db.my.domain/managed-by\":\"externaldatabase-operator\",\"db.my.domain/policies\":\"onMissing=Report recoveryWindow=36500d\"},\"createdAt\":\"2026-12-31T00:39:19.057Z\",\"user\":\"edb_7d6e202d4e11fed53b6d23386ab0\",\"request\":\"4Do5hqnAF4rRp9Kuljl-Lw\",\"derived\":\"db_default_mysql_locked_goqtc7luhet47rtrymmk\",\"marked\":false,\"charset\":{\"encoding\":\"utf8mb4\"},\"server\":\"14391057893526557982\",\"address\":\"127.0.0.1:26592\",\"ownsData\":true,\"connectionLimit\":30,\"revoked\":true,\"logins\":[],\"lock\":{\"purgeAt\":\"2126-12-07T00:39:19.403Z\",\"otherLogins\":[]},\"newestTable\":\"2026-12-31 00:39:19\"}');
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `server` (
  `id` int(11) NOT NULL,
  `identity` char(20) NOT NULL,
  `lock_key` char(32) NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `server` VALUES
(1,'14391057893526557982','538cb314a9ba19313827c375b679828c');
CREATE USER `alt_fb4d8fee5ced50e649646d84a6ad`@`%` IDENTIFIED BY PASSWORD '*4995BE45C9ABC8B84DB7B7FD67F5CBBE97B15936' WITH MAX_USER_CONNECTIONS 22;
GRANT USAGE ON *.* TO `alt_fb4d8fee5ced50e649646d84a6ad`@`%` IDENTIFIED BY PASSWORD '*4995BE45C9ABC8B84DB7B7FD67F5CBBE97B15936' WITH MAX_USER_CONNECTIONS 22;
GRANT ALL PRIVILEGES ON `db\_default\_mysql\_orders\_qvr5exwdurxbin5sci4t`.* TO `alt_fb4d8fee5ced50e649646d84a6ad`@`%`;
CREATE USER `db_retained`@`%` IDENTIFIED BY PASSWORD '*593FCE6B270B81D3E937F80C454AEAC69EDC18AB' WITH MAX_USER_CONNECTIONS 30;
GRANT USAGE ON *.* TO `db_retained`@`%` IDENTIFIED BY PASSWORD '*593FCE6B270B81D3E937F80C454AEAC69EDC18AB' WITH MAX_USER_CONNECTIONS 30;
GRANT ALL PRIVILEGES ON `db\_default\_mysql\_retained\_yjgpfa5peu7ql766iq4m`.* TO `db_retained`@`%`;
CREATE USER `edb_0de381db26199ffb5f884f6bdf2b`@`%` IDENTIFIED BY PASSWORD '*ABE38EF9487FB09D3D11E5018F346CCBBF6FC5F6' WITH MAX_USER_CONNECTIONS 30;
GRANT USAGE ON *.* TO `edb_0de381db26199ffb5f884f6bdf2b`@`%` IDENTIFIED BY PASSWORD '*ABE38EF9487FB09D3D11E5018F346CCBBF6FC5F6' WITH MAX_USER_CONNECTIONS 30;
GRANT ALL PRIVILEGES ON `db\_legacy`.* TO `edb_0de381db26199ffb5f884f6bdf2b`@`%`;
CREATE USER `edb_7d6e202d4e11fed53b6d23386ab0`@`%` IDENTIFIED BY PASSWORD '*3F533DB368192767287A6EC477F991B48B4139CE' WITH MAX_USER_CONNECTIONS 30 ACCOUNT LOCK;
GRANT USAGE ON *.* TO `edb_7d6e202d4e11fed53b6d23386ab0`@`%` IDENTIFIED BY PASSWORD '*3F533DB368192767287A6EC477F991B48B4139CE' WITH MAX_USER_CONNECTIONS 30;
CREATE USER `edb_d0a9c94d229b7a62e53646a24cef`@`db_retained._edb.invalid` IDENTIFIED BY PASSWORD '*3154FD181F743FD9ED3656D0ED3C6957589D0B2C' ACCOUNT LOCK;
GRANT USAGE ON *.* TO `edb_d0a9c94d229b7a62e53646a24cef`@`db_retained._edb.invalid` IDENTIFIED BY PASSWORD '*3154FD181F743FD9ED3656D0ED3C6957589D0B2C';
CREATE USER `edb_fb4d8fee5ced50e649646d84a6ad`@`%` IDENTIFIED BY PASSWORD '*70F53BBFC77A03AFC7ED50178B6253F18ED54FB3' WITH MAX_USER_CONNECTIONS 22;
GRANT USAGE ON *.* TO `edb_fb4d8fee5ced50e649646d84a6ad`@`%` IDENTIFIED BY PASSWORD '*70F53BBFC77A03AFC7ED50178B6253F18ED54FB3' WITH MAX_USER_CONNECTIONS 22;
GRANT ALL PRIVILEGES ON `db\_default\_mysql\_orders\_qvr5exwdurxbin5sci4t`.* TO `edb_fb4d8fee5ced50e649646d84a6ad`@`%`;
CREATE USER `u02_fb4d8fee5ced50e649646d84a6ad`@`%` IDENTIFIED BY PASSWORD '*9AF96D9C8C9DBDF30D51A31F2087B3B8558156A8' WITH MAX_USER_CONNECTIONS 3;
GRANT USAGE ON *.* TO `u02_fb4d8fee5ced50e649646d84a6ad`@`%` IDENTIFIED BY PASSWORD '*9AF96D9C8C9DBDF30D51A31F2087B3B8558156A8' WITH MAX_USER_CONNECTIONS 3;
GRANT SELECT, SHOW VIEW ON `db\_default\_mysql\_orders\_qvr5exwdurxbin5sci4t`.* TO `u02_fb4d8fee5ced50e649646d84a6ad`@`%`;
CREATE USER `u03_fb4d8fee5ced50e649646d84a6ad`@`%` IDENTIFIED BY PASSWORD '*78F589DF820812A72836A015C9A2A4CEF329C96B' WITH MAX_USER_CONNECTIONS 3;
GRANT USAGE ON *.* TO `u03_fb4d8fee5ced50e649646d84a6ad`@`%` IDENTIFIED BY PASSWORD '*78F589DF820812A72836A015C9A2A4CEF329C96B' WITH MAX_USER_CONNECTIONS 3;
GRANT SELECT, SHOW VIEW ON `db\_default\_mysql\_orders\_qvr5exwdurxbin5sci4t`.* TO `u03_fb4d8fee5ced50e649646d84a6ad`@`%`;
CREATE USER `u04_fb4d8fee5ced50e649646d84a6ad`@`%` IDENTIFIED BY PASSWORD '*A4F0935BD8704D64783A3C6165AAAE9C353360B3' WITH MAX_USER_CONNECTIONS 5;
GRANT USAGE ON *.* TO `u04_fb4d8fee5ced50e649646d84a6ad`@`%` IDENTIFIED BY PASSWORD '*A4F0935BD8704D64783A3C6165AAAE9C353360B3' WITH MAX_USER_CONNECTIONS 5;
GRANT SELECT, INSERT, UPDATE, DELETE, LOCK TABLES, EXECUTE, SHOW VIEW ON `db\_default\_mysql\_orders\_qvr5exwdurxbin5sci4t`.* TO `u04_fb4d8fee5ced50e649646d84a6ad`@`%`;
CREATE USER `u05_fb4d8fee5ced50e649646d84a6ad`@`%` IDENTIFIED BY PASSWORD '*A8B2A389971781FF3B9A79A065D0314EE6086DB2' WITH MAX_USER_CONNECTIONS 5;
GRANT USAGE ON *.* TO `u05_fb4d8fee5ced50e649646d84a6ad`@`%` IDENTIFIED BY PASSWORD '*A8B2A389971781FF3B9A79A065D0314EE6086DB2' WITH MAX_USER_CONNECTIONS 5;
GRANT SELECT, INSERT, UPDATE, DELETE, LOCK TABLES, EXECUTE, SHOW VIEW ON `db\_default\_mysql\_orders\_qvr5exwdurxbin5sci4t`.* TO `u05_fb4d8fee5ced50e649646d84a6ad`@`%`;
