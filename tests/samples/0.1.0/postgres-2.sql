SET default_transaction_read_only = off;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
CREATE ROLE db_default_moved_gdithyamihtw2bewtqzb;
ALTER ROLE db_default_moved_gdithyamihtw2bewtqzb WITH NOSUPERUSER INHERIT NOCREATEROLE NOCREATEDB LOGIN NOREPLICATION NOBYPASSRLS CONNECTION LIMIT 30 PASSWORD 'SCRAM-SHA-256$4096:NJ6ATu5/6FCIk6NRPY0boQ==$YMsRzDU7CYckfoU1OAs58I37qwboMLZveHs5UMx+JDc=:wNoSzATF/+kKRRIwYV8U7BjLquqcN+lklntNWHl3sfY=' VALID UNTIL '3000-01-02 00:00:00+00';
CREATE ROLE "edb operator";
ALTER ROLE "edb operator" WITH NOSUPERUSER NOINHERIT CREATEROLE CREATEDB LOGIN NOREPLICATION NOBYPASSRLS PASSWORD 'SCRAM-SHA-256$4096:kWklfiSmbnZ8QeQjKbnUug==$nNy3GEPbAqwJA7vtD0DenpBxNfjpjDIbiWDrASRICvY=:tJUT6Nh/l/XtbhSY3h+3bXbMyE54yRCQdXWs2L5uJ10=';
GRANT db_default_moved_gdithyamihtw2bewtqzb TO "edb operator" WITH ADMIN OPTION, INHERIT FALSE, SET FALSE GRANTED BY admin;
GRANT db_default_moved_gdithyamihtw2bewtqzb TO "edb operator" WITH INHERIT FALSE GRANTED BY "edb operator";
\connect template1
SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET transaction_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET transaction_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE DATABASE db_default_moved_gdithyamihtw2bewtqzb WITH OID = 16411 TEMPLATE = template0 ENCODING = 'UTF8' LOCALE_PROVIDER = libc LOCALE = 'C';
ALTER DATABASE db_default_moved_gdithyamihtw2bewtqzb OWNER TO db_default_moved_gdithyamihtw2bewtqzb;
\connect db_default_moved_gdithyamihtw2bewtqzb
SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET transaction_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE public.notes (
    note text
);
ALTER TABLE public.notes OWNER TO db_default_moved_gdithyamihtw2bewtqzb;
COPY public.notes (note) FROM stdin;
moved
\.
REVOKE CONNECT,TEMPORARY ON DATABASE db_default_moved_gdithyamihtw2bewtqzb FROM PUBLIC;
GRANT CONNECT ON DATABASE db_default_moved_gdithyamihtw2bewtqzb TO "edb operator";
SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET transaction_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE DATABASE externaldatabase WITH OID = 16385 TEMPLATE = template0 ENCODING = 'UTF8' LOCALE_PROVIDER = libc LOCALE = 'C';
ALTER DATABASE externaldatabase OWNER TO "edb operator";
\connect externaldatabase
SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET transaction_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE SCHEMA externaldatabase;
ALTER SCHEMA externaldatabase OWNER TO "edb operator";
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE externaldatabase.records (
    key text NOT NULL COLLATE pg_catalog."C",
    database text NOT NULL COLLATE pg_catalog."C",
    owner text NOT NULL COLLATE pg_catalog."C",
    record text NOT NULL
);
ALTER TABLE externaldatabase.records OWNER TO "edb operator";
COPY externaldatabase.records (key, database, owner, record) FROM stdin;
db_default_moved_gdithyamihtw2bewtqzb	db_default_moved_gdithyamihtw2bewtqzb	db_default_moved_gdithyamihtw2bewtqzb	{"format":1,"name":"moved","sizeGb":20,"tags":{"kubernetes.io/cr-name":"moved","db.my.domain/uid":"ec28126b-7c7b-9638-a39f-967f3ec56df2","db.my.domain/namespace":"default","db.my.domain/namespace-uid":"72836b6e-ce28-ea40-0cef-b22a1504ac2d","db.my.domain/class":"postgres","db.my.domain/cluster":"cee6c897-4bbb-19bd-5fec-6f25dfa82363","db.my.domain/incarnation":"1","db.my.domain/managed-by":"externaldatabase-operator","db.my.domain/policies":"onMissing=Report recoveryWindow=36500d"},"createdAt":"2026-12-31T00:40:38.938Z","request":"Fe72czNHoNypxSEEJM8_Co","server":"4867914311412993771","address":"127.0.0.1:24780","ready":true,"locale":{"encoding":"UTF8"},"extensions":{"plpgsql":0},"transfers":{"generation":1,"last":{"request":"81782c8f40fadb2e415e63df53bda9e3","outcome":"committed","attempt":1},"completedMoves":[{"from":"4681462188278909123/db_default_moved_gdithyamihtw2bewtqzb","request":"81782c8f40fadb2e415e63df53bda9e3","generation":1,"time":"2026-12-31T00:40:55.716Z"}]},"logins":[0],"connectionLimit":30,"verifier":"SCRAM-SHA-256$4096:NJ6ATu5/6FCIk6NRPY0boQ==$YMsRzDU7CYckfoU1OAs58I37qwboMLZveHs5UMx+JDc=:wNoSzATF/+kKRRIwYV8U7BjLquqcN+lklntNWHl3sfY=","stamp":86400,"instance":"16385/16411"}
\.
ALTER TABLE ONLY externaldatabase.records
    ADD CONSTRAINT records_database_key UNIQUE (database);
ALTER TABLE ONLY externaldatabase.records
    ADD CONSTRAINT records_pkey PRIMARY KEY (key);
REVOKE CONNECT,TEMPORARY ON DATABASE externaldatabase FROM PUBLIC;
\connect postgres
SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET transaction_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
