SET default_transaction_read_only = off;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
CREATE ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h;
ALTER ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h WITH NOSUPERUSER INHERIT NOCREATEROLE NOCREATEDB LOGIN NOREPLICATION NOBYPASSRLS CONNECTION LIMIT 22 PASSWORD 'SCRAM-SHA-256$4096:RyhrCyEDZ2OinldlrTMIiA==$5HbDyIcQ0LMI9gcg2qYUmYiLsQWrpKvGst2BWW9LQTY=:3MxMmOB+GEUx4/P8iVgTsMThd8ZnX5Smj1ULalMW9Vs=';
CREATE ROLE db_copy__vv2bgen3f4t3mfqhxmz7_r5pqpz6chrdsnocvdq4h;
ALTER ROLE db_copy__vv2bgen3f4t3mfqhxmz7_r5pqpz6chrdsnocvdq4h WITH NOSUPERUSER INHERIT NOCREATEROLE NOCREATEDB LOGIN NOREPLICATION NOBYPASSRLS CONNECTION LIMIT 4 PASSWORD 'SCRAM-SHA-256$4096:63dC3n+tD8RdBrnaoQNsSA==$6M5cj3z8dmvtZNZTEHZXzGuNYZ5DqyqgeqkqvG5eSRY=:TkpsRTV86+PC61Fo6tGOrcrLvCQ4pXds1FDfBGAqmkQ=' VALID UNTIL '2026-12-31 12:41:02.337+00';
CREATE ROLE db_db_legacy_nmn2xsjkbn23u64fzzuc;
ALTER ROLE db_db_legacy_nmn2xsjkbn23u64fzzuc WITH NOSUPERUSER INHERIT NOCREATEROLE NOCREATEDB LOGIN NOREPLICATION NOBYPASSRLS CONNECTION LIMIT 30 PASSWORD 'SCRAM-SHA-256$4096:tXUt1kETdBWOZn7MERQxPQ==$v8jcb1YImNFG71xY4Dc/TM7YjXQaJ4p76SvxRLie0cU=:3Zbux/RxnKbsah6oO9Top+EIL5T+VcXcDjkvMDcZrAY=';
CREATE ROLE db_default_locked_wvphcuklfzkj7uymjtwx;
ALTER ROLE db_default_locked_wvphcuklfzkj7uymjtwx WITH NOSUPERUSER INHERIT NOCREATEROLE NOCREATEDB NOLOGIN NOREPLICATION NOBYPASSRLS CONNECTION LIMIT 30 VALID UNTIL '3000-01-01 00:00:01+00';
CREATE ROLE db_default_moved_gdithyamihtw2bewtqzb;
ALTER ROLE db_default_moved_gdithyamihtw2bewtqzb WITH NOSUPERUSER INHERIT NOCREATEROLE NOCREATEDB NOLOGIN NOREPLICATION NOBYPASSRLS CONNECTION LIMIT 30 VALID UNTIL '3000-01-02 00:00:00+00';
CREATE ROLE db_default_orders_up4kjqvrfxpiqjcal3mk;
ALTER ROLE db_default_orders_up4kjqvrfxpiqjcal3mk WITH NOSUPERUSER INHERIT NOCREATEROLE NOCREATEDB LOGIN NOREPLICATION NOBYPASSRLS CONNECTION LIMIT 22 PASSWORD 'SCRAM-SHA-256$4096:82AZiJ03NK9vE+QldVnLLg==$Oh9RRENlBaltyW1mDNy+EMOnfyHM6BA13YUagyPs1yE=:PvVImYecvosE30imO3/gAhJYNpeHcikpMoJSGVDKPn0=';
CREATE ROLE db_default_recreated_2vtm3yhtfe7vsoyqxjph;
ALTER ROLE db_default_recreated_2vtm3yhtfe7vsoyqxjph WITH NOSUPERUSER INHERIT NOCREATEROLE NOCREATEDB LOGIN NOREPLICATION NOBYPASSRLS CONNECTION LIMIT 30 PASSWORD 'SCRAM-SHA-256$4096:gwgVVbWIyExu2LCEUXQttw==$mZhDw6aJkZr/n+L1mxCCV48nCEcBip7jUkIAWnpc2To=:jJ4S8HyZzeVm27l/97EGmSnFqj5nenRKBpxicuiESEI=';
CREATE ROLE db_default_restoring_qkehrjzvubsnffyndocn;
ALTER ROLE db_default_restoring_qkehrjzvubsnffyndocn WITH NOSUPERUSER INHERIT NOCREATEROLE NOCREATEDB LOGIN NOREPLICATION NOBYPASSRLS CONNECTION LIMIT 30 PASSWORD 'SCRAM-SHA-256$4096:R02h7Ko9mZu4KxOkOwOPGQ==$s7Z0do/bKSQJigfmqBgcDGnAGagWDhVRSf3tGblr3ZY=:q+c43MwWNUBt7NH11cS3sV9Gqk3DVYi4iiV517jQvck=';
CREATE ROLE db_default_rotating_66yja5276lrhnbv2hblr;
ALTER ROLE db_default_rotating_66yja5276lrhnbv2hblr WITH NOSUPERUSER INHERIT NOCREATEROLE NOCREATEDB LOGIN NOREPLICATION NOBYPASSRLS CONNECTION LIMIT 30 PASSWORD 'SCRAM-SHA-256$4096:xb4b2E22600JRVFYDMTgzw==$q78erLAvHBNDCOi5/nWj7QsVMzm06LYriT50WoOo9Sw=:yjIWaQZYOq4p3yQizNgh2l+YNd0pdwWPs8UPJjs6+bY=';
CREATE ROLE db_retained;
ALTER ROLE db_retained WITH NOSUPERUSER INHERIT NOCREATEROLE NOCREATEDB LOGIN NOREPLICATION NOBYPASSRLS CONNECTION LIMIT 30 PASSWORD 'SCRAM-SHA-256$4096:qIAQ1LWWDpKVUzaofx0Hhg==$K2VonLKSl42ByiAOfjRsTHKY1Xdp8nAH4K572Qb8FhE=:cULrJLei/th3I9i+JO848kHVl63+qU3U+pESHqTtQFI=';
COMMENT ON ROLE db_retained IS 'externaldatabase login 0 of db_default_retained_62oe5ihdpixt2x5ixfh3';
CREATE ROLE db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu;
ALTER ROLE db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu WITH NOSUPERUSER INHERIT NOCREATEROLE NOCREATEDB NOLOGIN NOREPLICATION NOBYPASSRLS;
CREATE ROLE db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
ALTER ROLE db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx WITH NOSUPERUSER INHERIT NOCREATEROLE NOCREATEDB NOLOGIN NOREPLICATION NOBYPASSRLS;
CREATE ROLE db_u2_db_default_orders_up4kjqvrfxpiqjcal3_dmehcacye6s5z4pia3fh;
ALTER ROLE db_u2_db_default_orders_up4kjqvrfxpiqjcal3_dmehcacye6s5z4pia3fh WITH NOSUPERUSER INHERIT NOCREATEROLE NOCREATEDB LOGIN NOREPLICATION NOBYPASSRLS CONNECTION LIMIT 3 PASSWORD 'SCRAM-SHA-256$4096:mZ8b6cfldmb//c/mkocF+g==$YxjOx6k2z/rfLMmdhiffyeRsaslepPGR2RC3hdgBCiI=:2XQcKitrO0qUoz1iGs0Kc6C+T0tBQkRmpOBlZqzR7mE=';
CREATE ROLE db_u3_db_default_orders_up4kjqvrfxpiqjcal3_tgpq5x5ktly6g6hzb3qv;
ALTER ROLE db_u3_db_default_orders_up4kjqvrfxpiqjcal3_tgpq5x5ktly6g6hzb3qv WITH NOSUPERUSER INHERIT NOCREATEROLE NOCREATEDB LOGIN NOREPLICATION NOBYPASSRLS CONNECTION LIMIT 3 PASSWORD 'SCRAM-SHA-256$4096:LzayM71bZOSSv+gQBxM1HQ==$OTihwobRk8PsUh14MR5E1tA385bXVlqGETmO1PZXEUE=:UD/q8ZxU7XamoWqA3L7XDOCMQXb/rcS5NshX78pgcJA=';
CREATE ROLE db_u4_db_default_orders_up4kjqvrfxpiqjcal3_ogcad6qkmcta7utve7zi;
ALTER ROLE db_u4_db_default_orders_up4kjqvrfxpiqjcal3_ogcad6qkmcta7utve7zi WITH NOSUPERUSER INHERIT NOCREATEROLE NOCREATEDB LOGIN NOREPLICATION NOBYPASSRLS CONNECTION LIMIT 5 PASSWORD 'SCRAM-SHA-256$4096:4dygdiqrvKWhvw31LziI+Q==$PoWni95M+4ALuoAuA230/BZgBddB42hjv/UTzdxCMXg=:JWsMCe5yF0HtX8docMIsZ8QZ/wtxm4a14BBPPQ+xrrE=';
CREATE ROLE db_u5_db_default_orders_up4kjqvrfxpiqjcal3_w65f5yibyvnpw2ryojjl;
ALTER ROLE db_u5_db_default_orders_up4kjqvrfxpiqjcal3_w65f5yibyvnpw2ryojjl WITH NOSUPERUSER INHERIT NOCREATEROLE NOCREATEDB LOGIN NOREPLICATION NOBYPASSRLS CONNECTION LIMIT 5 PASSWORD 'SCRAM-SHA-256$4096:FezIgpSiJsY6SP7zJfPHDQ==$3XXeK+sGNGp8GP/rn7AM+ki/trJpidGb7MN+YhT6S/o=:hq8dP15FwIqwVHVwYPWKJKS8AhpCxbPv1IybSn6TNIA=';
CREATE ROLE "edb operator";
ALTER ROLE "edb operator" WITH NOSUPERUSER NOINHERIT CREATEROLE CREATEDB LOGIN NOREPLICATION NOBYPASSRLS PASSWORD 'SCRAM-SHA-256$4096:rFoJY/M9baYoAuTMlI2fZw==$5o0bYc6/hMfKF4mDUt3YOx8fRpNFOeA0SX4wLlAV+f4=:OrxsReZKvfYeenC9hGI2jatZKYgSaTqb54ar3/7OyLU=';
CREATE ROLE legacy;
ALTER ROLE legacy WITH NOSUPERUSER INHERIT NOCREATEROLE NOCREATEDB NOLOGIN NOREPLICATION NOBYPASSRLS;
ALTER ROLE db_u2_db_default_orders_up4kjqvrfxpiqjcal3_dmehcacye6s5z4pia3fh SET default_transaction_read_only TO 'on';
ALTER ROLE db_u3_db_default_orders_up4kjqvrfxpiqjcal3_tgpq5x5ktly6g6hzb3qv SET default_transaction_read_only TO 'on';
GRANT db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h TO "edb operator" WITH ADMIN OPTION, INHERIT FALSE, SET FALSE GRANTED BY admin;
GRANT db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h TO "edb operator" WITH INHERIT FALSE GRANTED BY "edb operator";
GRANT db_copy__vv2bgen3f4t3mfqhxmz7_r5pqpz6chrdsnocvdq4h TO "edb operator" WITH ADMIN OPTION, INHERIT FALSE, SET FALSE GRANTED BY admin;
GRANT db_copy__vv2bgen3f4t3mfqhxmz7_r5pqpz6chrdsnocvdq4h TO "edb operator" WITH INHERIT FALSE GRANTED BY "edb operator";
GRANT db_db_legacy_nmn2xsjkbn23u64fzzuc TO "edb operator" WITH ADMIN OPTION, INHERIT FALSE, SET FALSE GRANTED BY admin;
GRANT db_db_legacy_nmn2xsjkbn23u64fzzuc TO "edb operator" WITH INHERIT FALSE GRANTED BY "edb operator";
GRANT db_default_locked_wvphcuklfzkj7uymjtwx TO "edb operator" WITH ADMIN OPTION, INHERIT FALSE, SET FALSE GRANTED BY admin;
GRANT db_default_locked_wvphcuklfzkj7uymjtwx TO "edb operator" WITH INHERIT FALSE GRANTED BY "edb operator";
GRANT db_default_moved_gdithyamihtw2bewtqzb TO "edb operator" WITH ADMIN OPTION, INHERIT FALSE, SET FALSE GRANTED BY admin;
GRANT db_default_moved_gdithyamihtw2bewtqzb TO "edb operator" WITH INHERIT FALSE GRANTED BY "edb operator";
GRANT db_default_orders_up4kjqvrfxpiqjcal3mk TO "edb operator" WITH ADMIN OPTION, INHERIT FALSE, SET FALSE GRANTED BY admin;
GRANT db_default_orders_up4kjqvrfxpiqjcal3mk TO "edb operator" WITH INHERIT FALSE GRANTED BY "edb operator";
GRANT db_default_orders_up4kjqvrfxpiqjcal3mk TO db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h WITH INHERIT TRUE GRANTED BY "edb operator";
GRANT db_default_recreated_2vtm3yhtfe7vsoyqxjph TO "edb operator" WITH ADMIN OPTION, INHERIT FALSE, SET FALSE GRANTED BY admin;
GRANT db_default_recreated_2vtm3yhtfe7vsoyqxjph TO "edb operator" WITH INHERIT FALSE GRANTED BY "edb operator";
GRANT db_default_restoring_qkehrjzvubsnffyndocn TO "edb operator" WITH ADMIN OPTION, INHERIT FALSE, SET FALSE GRANTED BY admin;
GRANT db_default_restoring_qkehrjzvubsnffyndocn TO "edb operator" WITH INHERIT FALSE GRANTED BY "edb operator";
GRANT db_default_restoring_qkehrjzvubsnffyndocn TO db_copy__vv2bgen3f4t3mfqhxmz7_r5pqpz6chrdsnocvdq4h WITH INHERIT TRUE GRANTED BY "edb operator";
GRANT db_default_rotating_66yja5276lrhnbv2hblr TO "edb operator" WITH ADMIN OPTION, INHERIT FALSE, SET FALSE GRANTED BY admin;
GRANT db_default_rotating_66yja5276lrhnbv2hblr TO "edb operator" WITH INHERIT FALSE GRANTED BY "edb operator";
GRANT db_retained TO "edb operator" WITH ADMIN OPTION, INHERIT FALSE, SET FALSE GRANTED BY admin;
GRANT db_retained TO "edb operator" WITH INHERIT FALSE GRANTED BY "edb operator";
GRANT db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu TO "edb operator" WITH ADMIN OPTION, INHERIT FALSE, SET FALSE GRANTED BY admin;
GRANT db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu TO "edb operator" WITH INHERIT FALSE GRANTED BY "edb operator";
GRANT db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu TO db_u2_db_default_orders_up4kjqvrfxpiqjcal3_dmehcacye6s5z4pia3fh WITH INHERIT TRUE GRANTED BY "edb operator";
GRANT db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu TO db_u3_db_default_orders_up4kjqvrfxpiqjcal3_tgpq5x5ktly6g6hzb3qv WITH INHERIT TRUE GRANTED BY "edb operator";
GRANT db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx TO "edb operator" WITH ADMIN OPTION, INHERIT FALSE, SET FALSE GRANTED BY admin;
GRANT db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx TO "edb operator" WITH INHERIT FALSE GRANTED BY "edb operator";
GRANT db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx TO db_u4_db_default_orders_up4kjqvrfxpiqjcal3_ogcad6qkmcta7utve7zi WITH INHERIT TRUE GRANTED BY "edb operator";
GRANT db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx TO db_u5_db_default_orders_up4kjqvrfxpiqjcal3_w65f5yibyvnpw2ryojjl WITH INHERIT TRUE GRANTED BY "edb operator";
GRANT db_u2_db_default_orders_up4kjqvrfxpiqjcal3_dmehcacye6s5z4pia3fh TO "edb operator" WITH ADMIN OPTION, INHERIT FALSE, SET FALSE GRANTED BY admin;
GRANT db_u2_db_default_orders_up4kjqvrfxpiqjcal3_dmehcacye6s5z4pia3fh TO "edb operator" WITH INHERIT FALSE GRANTED BY "edb operator";
GRANT db_u3_db_default_orders_up4kjqvrfxpiqjcal3_tgpq5x5ktly6g6hzb3qv TO "edb operator" WITH ADMIN OPTION, INHERIT FALSE, SET FALSE GRANTED BY admin;
GRANT db_u3_db_default_orders_up4kjqvrfxpiqjcal3_tgpq5x5ktly6g6hzb3qv TO "edb operator" WITH INHERIT FALSE GRANTED BY "edb operator";
GRANT db_u4_db_default_orders_up4kjqvrfxpiqjcal3_ogcad6qkmcta7utve7zi TO "edb operator" WITH ADMIN OPTION, INHERIT FALSE, SET FALSE GRANTED BY admin;
GRANT db_u4_db_default_orders_up4kjqvrfxpiqjcal3_ogcad6qkmcta7utve7zi TO "edb operator" WITH INHERIT FALSE GRANTED BY "edb operator";
GRANT db_u5_db_default_orders_up4kjqvrfxpiqjcal3_w65f5yibyvnpw2ryojjl TO "edb operator" WITH ADMIN OPTION, INHERIT FALSE, SET FALSE GRANTED BY admin;
GRANT db_u5_db_default_orders_up4kjqvrfxpiqjcal3_w65f5yibyvnpw2ryojjl TO "edb operator" WITH INHERIT FALSE GRANTED BY "edb operator";
GRANT legacy TO "edb operator" WITH ADMIN OPTION, INHERIT FALSE GRANTED BY admin;
GRANT legacy TO db_db_legacy_nmn2xsjkbn23u64fzzuc WITH INHERIT TRUE GRANTED BY "edb operator";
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
CREATE DATABASE db_default_locked_wvphcuklfzkj7uymjtwx WITH OID = 16894 TEMPLATE = template0 ENCODING = 'UTF8' LOCALE_PROVIDER = libc LOCALE = 'C';
ALTER DATABASE db_default_locked_wvphcuklfzkj7uymjtwx OWNER TO db_default_locked_wvphcuklfzkj7uymjtwx;
\connect db_default_locked_wvphcuklfzkj7uymjtwx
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
ALTER TABLE public.notes OWNER TO db_default_locked_wvphcuklfzkj7uymjtwx;
COPY public.notes (note) FROM stdin;
locked
\.
REVOKE CONNECT,TEMPORARY ON DATABASE db_default_locked_wvphcuklfzkj7uymjtwx FROM PUBLIC;
GRANT CONNECT ON DATABASE db_default_locked_wvphcuklfzkj7uymjtwx TO "edb operator";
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
CREATE DATABASE db_default_moved_gdithyamihtw2bewtqzb WITH OID = 17098 TEMPLATE = template0 ENCODING = 'UTF8' LOCALE_PROVIDER = libc LOCALE = 'C';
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
REVOKE ALL ON DATABASE db_default_moved_gdithyamihtw2bewtqzb FROM db_default_moved_gdithyamihtw2bewtqzb;
GRANT CREATE,TEMPORARY ON DATABASE db_default_moved_gdithyamihtw2bewtqzb TO db_default_moved_gdithyamihtw2bewtqzb;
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
CREATE DATABASE db_default_recreated_2vtm3yhtfe7vsoyqxjph WITH OID = 17084 TEMPLATE = template0 ENCODING = 'UTF8' LOCALE_PROVIDER = libc LOCALE = 'C';
ALTER DATABASE db_default_recreated_2vtm3yhtfe7vsoyqxjph OWNER TO db_default_recreated_2vtm3yhtfe7vsoyqxjph;
\connect db_default_recreated_2vtm3yhtfe7vsoyqxjph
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
ALTER TABLE public.notes OWNER TO db_default_recreated_2vtm3yhtfe7vsoyqxjph;
COPY public.notes (note) FROM stdin;
recreated
\.
REVOKE CONNECT,TEMPORARY ON DATABASE db_default_recreated_2vtm3yhtfe7vsoyqxjph FROM PUBLIC;
GRANT CONNECT ON DATABASE db_default_recreated_2vtm3yhtfe7vsoyqxjph TO "edb operator";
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
CREATE DATABASE db_default_restoring_qkehrjzvubsnffyndocn WITH OID = 16971 TEMPLATE = template0 ENCODING = 'UTF8' LOCALE_PROVIDER = libc LOCALE = 'C';
ALTER DATABASE db_default_restoring_qkehrjzvubsnffyndocn OWNER TO db_default_restoring_qkehrjzvubsnffyndocn;
\connect db_default_restoring_qkehrjzvubsnffyndocn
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
ALTER TABLE public.notes OWNER TO db_default_restoring_qkehrjzvubsnffyndocn;
COPY public.notes (note) FROM stdin;
a mistake
\.
REVOKE CONNECT,TEMPORARY ON DATABASE db_default_restoring_qkehrjzvubsnffyndocn FROM PUBLIC;
GRANT CONNECT ON DATABASE db_default_restoring_qkehrjzvubsnffyndocn TO "edb operator";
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
CREATE DATABASE db_default_retained_62oe5ihdpixt2x5ixfh3 WITH OID = 16907 TEMPLATE = template0 ENCODING = 'UTF8' LOCALE_PROVIDER = libc LOCALE = 'C';
ALTER DATABASE db_default_retained_62oe5ihdpixt2x5ixfh3 OWNER TO db_retained;
\connect db_default_retained_62oe5ihdpixt2x5ixfh3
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
ALTER TABLE public.notes OWNER TO db_retained;
COPY public.notes (note) FROM stdin;
retained
\.
REVOKE CONNECT,TEMPORARY ON DATABASE db_default_retained_62oe5ihdpixt2x5ixfh3 FROM PUBLIC;
GRANT CONNECT ON DATABASE db_default_retained_62oe5ihdpixt2x5ixfh3 TO "edb operator";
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
CREATE DATABASE db_default_rotating_66yja5276lrhnbv2hblr WITH OID = 16962 TEMPLATE = template0 ENCODING = 'UTF8' LOCALE_PROVIDER = libc LOCALE = 'C';
ALTER DATABASE db_default_rotating_66yja5276lrhnbv2hblr OWNER TO db_default_rotating_66yja5276lrhnbv2hblr;
\connect db_default_rotating_66yja5276lrhnbv2hblr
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
ALTER TABLE public.notes OWNER TO db_default_rotating_66yja5276lrhnbv2hblr;
COPY public.notes (note) FROM stdin;
rotating
\.
REVOKE CONNECT,TEMPORARY ON DATABASE db_default_rotating_66yja5276lrhnbv2hblr FROM PUBLIC;
GRANT CONNECT ON DATABASE db_default_rotating_66yja5276lrhnbv2hblr TO "edb operator";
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
CREATE DATABASE db_legacy WITH OID = 16915 TEMPLATE = template0 ENCODING = 'UTF8' LOCALE_PROVIDER = libc LOCALE = 'C';
ALTER DATABASE db_legacy OWNER TO legacy;
\connect db_legacy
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
ALTER ROLE db_db_legacy_nmn2xsjkbn23u64fzzuc IN DATABASE db_legacy SET role TO 'legacy';
\connect db_legacy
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
ALTER TABLE public.notes OWNER TO legacy;
COPY public.notes (note) FROM stdin;
imported
\.
REVOKE CONNECT,TEMPORARY ON DATABASE db_legacy FROM PUBLIC;
GRANT TEMPORARY ON DATABASE db_legacy TO PUBLIC;
GRANT CONNECT ON DATABASE db_legacy TO "edb operator";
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
CREATE DATABASE db_replaced__lqfuuiuosbymtqkxlu7p_1798677573648 WITH OID = 16403 TEMPLATE = template0 ENCODING = 'UTF8' LOCALE_PROVIDER = libc LOCALE = 'C';
ALTER DATABASE db_replaced__lqfuuiuosbymtqkxlu7p_1798677573648 OWNER TO db_default_orders_up4kjqvrfxpiqjcal3mk;
\connect db_replaced__lqfuuiuosbymtqkxlu7p_1798677573648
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
ALTER DATABASE db_replaced__lqfuuiuosbymtqkxlu7p_1798677573648 SET work_mem TO '8MB';
ALTER ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h IN DATABASE db_replaced__lqfuuiuosbymtqkxlu7p_1798677573648 SET role TO 'db_default_orders_up4kjqvrfxpiqjcal3mk';
\connect db_replaced__lqfuuiuosbymtqkxlu7p_1798677573648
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
CREATE EXTENSION IF NOT EXISTS citext WITH SCHEMA public;
COMMENT ON EXTENSION citext IS 'data type for case-insensitive character strings';
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE public.notes (
    note text
);
ALTER TABLE public.notes OWNER TO db_default_orders_up4kjqvrfxpiqjcal3mk;
COPY public.notes (note) FROM stdin;
orders
\.
REVOKE CONNECT,TEMPORARY ON DATABASE db_replaced__lqfuuiuosbymtqkxlu7p_1798677573648 FROM PUBLIC;
REVOKE ALL ON DATABASE db_replaced__lqfuuiuosbymtqkxlu7p_1798677573648 FROM db_default_orders_up4kjqvrfxpiqjcal3mk;
GRANT CREATE,TEMPORARY ON DATABASE db_replaced__lqfuuiuosbymtqkxlu7p_1798677573648 TO db_default_orders_up4kjqvrfxpiqjcal3mk;
GRANT CONNECT ON DATABASE db_replaced__lqfuuiuosbymtqkxlu7p_1798677573648 TO "edb operator";
GRANT USAGE ON SCHEMA public TO db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu;
GRANT USAGE ON SCHEMA public TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
GRANT SELECT ON TABLE public.notes TO db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu;
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE public.notes TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT ALL ON SEQUENCES TO db_default_orders_up4kjqvrfxpiqjcal3mk;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT SELECT ON SEQUENCES TO db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT ALL ON SEQUENCES TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
ALTER DEFAULT PRIVILEGES FOR ROLE db_default_orders_up4kjqvrfxpiqjcal3mk GRANT SELECT ON SEQUENCES TO db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu;
ALTER DEFAULT PRIVILEGES FOR ROLE db_default_orders_up4kjqvrfxpiqjcal3mk GRANT ALL ON SEQUENCES TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT ALL ON FUNCTIONS TO db_default_orders_up4kjqvrfxpiqjcal3mk;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT ALL ON FUNCTIONS TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
ALTER DEFAULT PRIVILEGES FOR ROLE db_default_orders_up4kjqvrfxpiqjcal3mk GRANT ALL ON FUNCTIONS TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT ALL ON SCHEMAS TO db_default_orders_up4kjqvrfxpiqjcal3mk;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT USAGE ON SCHEMAS TO db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT USAGE ON SCHEMAS TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
ALTER DEFAULT PRIVILEGES FOR ROLE db_default_orders_up4kjqvrfxpiqjcal3mk GRANT USAGE ON SCHEMAS TO db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu;
ALTER DEFAULT PRIVILEGES FOR ROLE db_default_orders_up4kjqvrfxpiqjcal3mk GRANT USAGE ON SCHEMAS TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT ALL ON TABLES TO db_default_orders_up4kjqvrfxpiqjcal3mk;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT SELECT ON TABLES TO db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT SELECT,INSERT,DELETE,UPDATE ON TABLES TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
ALTER DEFAULT PRIVILEGES FOR ROLE db_default_orders_up4kjqvrfxpiqjcal3mk GRANT SELECT ON TABLES TO db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu;
ALTER DEFAULT PRIVILEGES FOR ROLE db_default_orders_up4kjqvrfxpiqjcal3mk GRANT SELECT,INSERT,DELETE,UPDATE ON TABLES TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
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
CREATE DATABASE db_staging__vv2bgen3f4t3mfqhxmz7_1798677661886 WITH OID = 17210 TEMPLATE = template0 ENCODING = 'UTF8' LOCALE_PROVIDER = libc LOCALE = 'C';
ALTER DATABASE db_staging__vv2bgen3f4t3mfqhxmz7_1798677661886 OWNER TO db_default_restoring_qkehrjzvubsnffyndocn;
\connect db_staging__vv2bgen3f4t3mfqhxmz7_1798677661886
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
REVOKE CONNECT,TEMPORARY ON DATABASE db_staging__vv2bgen3f4t3mfqhxmz7_1798677661886 FROM PUBLIC;
REVOKE ALL ON DATABASE db_staging__vv2bgen3f4t3mfqhxmz7_1798677661886 FROM db_default_restoring_qkehrjzvubsnffyndocn;
GRANT CREATE,TEMPORARY ON DATABASE db_staging__vv2bgen3f4t3mfqhxmz7_1798677661886 TO db_default_restoring_qkehrjzvubsnffyndocn;
GRANT CONNECT ON DATABASE db_staging__vv2bgen3f4t3mfqhxmz7_1798677661886 TO "edb operator";
GRANT CONNECT ON DATABASE db_staging__vv2bgen3f4t3mfqhxmz7_1798677661886 TO db_copy__vv2bgen3f4t3mfqhxmz7_r5pqpz6chrdsnocvdq4h;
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
db_default_orders_up4kjqvrfxpiqjcal3mk	orders	db_default_orders_up4kjqvrfxpiqjcal3mk	{"format":1,"name":"orders","sizeGb":20,"tags":{"kubernetes.io/cr-name":"orders","db.my.domain/uid":"3474dede-1108-b391-efdc-33bbfd105da8","db.my.domain/namespace":"default","db.my.domain/namespace-uid":"72836b6e-ce28-ea40-0cef-b22a1504ac2d","db.my.domain/class":"postgres","db.my.domain/cluster":"cee6c897-4bbb-19bd-5fec-6f25dfa82363","db.my.domain/incarnation":"1","db.my.domain/managed-by":"externaldatabase-operator","db.my.domain/policies":"onMissing=Report recoveryWindow=36500d secrets=34bd383a:3736ee87:8ebb2956"},"createdAt":"2026-12-31T00:39:21.017Z","request":"IHS3JTBBHXawMVq83C2RMM","server":"4681462188278909123","address":"127.0.0.1:40193","ready":true,"locale":{"encoding":"UTF8"},"extensions":{"citext":16745,"plpgsql":0},"transfers":{"generation":1,"last":{"request":"e4c7ede2cacde29c2b390d13aa003bac","outcome":"committed","attempt":1},"created":"16385/16735","servingSince":"2026-12-31T00:39:33.648Z","replaced":[{"name":"db_replaced__lqfuuiuosbymtqkxlu7p_1798677573648","instance":"16385/16403","windowSeconds":3153600000}]},"logins":[0,2,4,3,5,1],"users":[{"user":"reader","access":"ReadOnly"},{"user":"writer","access":"ReadWrite"}],"lastSlot":2,"connectionLimit":30,"shares":[{"name":"reader"},{"name":"writer","connectionLimit":5}],"verifier":"SCRAM-SHA-256$4096:82AZiJ03NK9vE+QldVnLLg==$Oh9RRENlBaltyW1mDNy+EMOnfyHM6BA13YUagyPs1yE=:PvVImYecvosE30imO3/gAhJYNpeHcikpMoJSGVDKPn0=","verifiers":{"1":"SCRAM-SHA-256$4096:RyhrCyEDZ2OinldlrTMIiA==$5HbDyIcQ0LMI9gcg2qYUmYiLsQWrpKvGst2BWW9LQTY=:3MxMmOB+GEUx4/P8iVgTsMThd8ZnX5Smj1ULalMW9Vs=","2":"SCRAM-SHA-256$4096:mZ8b6cfldmb//c/mkocF+g==$YxjOx6k2z/rfLMmdhiffyeRsaslepPGR2RC3hdgBCiI=:2XQcKitrO0qUoz1iGs0Kc6C+T0tBQkRmpOBlZqzR7mE=","3":"SCRAM-SHA-256$4096:LzayM71bZOSSv+gQBxM1HQ==$OTihwobRk8PsUh14MR5E1tA385bXVlqGETmO1PZXEUE=:UD/q8ZxU7XamoWqA3L7XDOCMQXb/rcS5NshX78pgcJA=","4":"SCRAM-SHA-256$4096:4dygdiqrvKWhvw31LziI+Q==$PoWni95M+4ALuoAuA230/BZgBddB42hjv/UTzdxCMXg=:JWsMCe5yF0HtX8docMIsZ8QZ/wtxm4a14BBPPQ+xrrE=","5":"SCRAM-SHA-256$4096:FezIgpSiJsY6SP7zJfPHDQ==$3XXeK+sGNGp8GP/rn7AM+ki/trJpidGb7MN+YhT6S/o=:hq8dP15FwIqwVHVwYPWKJKS8AhpCxbPv1IybSn6TNIA="},"grantedUsers":["reader/ReadOnly","writer/ReadWrite","/Owner"],"instance":"16385/16735"}
db_default_locked_wvphcuklfzkj7uymjtwx	db_default_locked_wvphcuklfzkj7uymjtwx	db_default_locked_wvphcuklfzkj7uymjtwx	{"format":1,"name":"locked","sizeGb":20,"tags":{"kubernetes.io/cr-name":"locked","db.my.domain/uid":"8e8baf82-954e-1d2c-6153-8452b6d121ba","db.my.domain/namespace":"default","db.my.domain/namespace-uid":"72836b6e-ce28-ea40-0cef-b22a1504ac2d","db.my.domain/class":"postgres","db.my.domain/cluster":"cee6c897-4bbb-19bd-5fec-6f25dfa82363","db.my.domain/incarnation":"1","db.my.domain/managed-by":"externaldatabase-operator","db.my.domain/policies":"onMissing=Report recoveryWindow=36500d"},"createdAt":"2026-12-31T00:39:34.608Z","request":"d7H7sUDLDco80pvJR3C961","server":"4681462188278909123","address":"127.0.0.1:40193","ready":true,"locale":{"encoding":"UTF8"},"connectionLimit":30,"verifier":"SCRAM-SHA-256$4096:nd4Vi0CMPYS8huZ6trSQyw==$vlCUBRAHj/XkAGaecdndWF36nQC1cw+PuPrOKZmttpg=:XQR1uRI7KU1sqgJr3w9fpBrtmYGbBwGiDshWUWsjLug=","instance":"16385/16894","stamp":1,"logins":[],"lock":{"purgeAt":"2126-12-07T00:39:35.215Z","otherLogins":[]}}
db_default_retained_62oe5ihdpixt2x5ixfh3	db_default_retained_62oe5ihdpixt2x5ixfh3	db_retained	{"format":1,"name":"retained","sizeGb":20,"tags":{"kubernetes.io/cr-name":"retained","db.my.domain/uid":"a06f4e7a-0f27-56bd-6235-3ca3e7e5e1a2","db.my.domain/namespace":"default","db.my.domain/namespace-uid":"72836b6e-ce28-ea40-0cef-b22a1504ac2d","db.my.domain/class":"postgres","db.my.domain/cluster":"cee6c897-4bbb-19bd-5fec-6f25dfa82363","db.my.domain/incarnation":"1","db.my.domain/managed-by":"externaldatabase-operator","db.my.domain/policies":"deletionPolicy=Retain onMissing=Report recoveryWindow=36500d","db.my.domain/retained":"a06f4e7a-0f27-56bd-6235-3ca3e7e5e1a2","db.my.domain/original":"4681462188278909123/db_default_retained_62oe5ihdpixt2x5ixfh3"},"createdAt":"2026-12-31T00:39:35.442Z","request":"d8fsfB-_1q-9ycxyr61Pge","server":"4681462188278909123","address":"127.0.0.1:40193","ready":true,"locale":{"encoding":"UTF8"},"connectionLimit":30,"verifier":"SCRAM-SHA-256$4096:qIAQ1LWWDpKVUzaofx0Hhg==$K2VonLKSl42ByiAOfjRsTHKY1Xdp8nAH4K572Qb8FhE=:cULrJLei/th3I9i+JO848kHVl63+qU3U+pESHqTtQFI=","instance":"16385/16907"}
db_legacy	db_legacy	legacy	{"format":1,"name":"db_legacy","sizeGb":20,"tags":{"kubernetes.io/cr-name":"imported","db.my.domain/uid":"d9ef7f6b-adec-d61f-7af9-e8e06d24ca1b","db.my.domain/namespace":"default","db.my.domain/namespace-uid":"72836b6e-ce28-ea40-0cef-b22a1504ac2d","db.my.domain/class":"postgres","db.my.domain/cluster":"cee6c897-4bbb-19bd-5fec-6f25dfa82363","db.my.domain/incarnation":"1","db.my.domain/managed-by":"externaldatabase-operator","db.my.domain/original":"4681462188278909123/db_legacy","db.my.domain/adopted":"d9ef7f6b-adec-d61f-7af9-e8e06d24ca1b","db.my.domain/policies":"recoveryWindow=36500d"},"createdAt":"1970-01-01T00:00:00.000Z","address":"127.0.0.1:40193","ready":true,"logins":[0],"instance":"16385/16915","connectionLimit":30,"verifiers":{"0":"SCRAM-SHA-256$4096:tXUt1kETdBWOZn7MERQxPQ==$v8jcb1YImNFG71xY4Dc/TM7YjXQaJ4p76SvxRLie0cU=:3Zbux/RxnKbsah6oO9Top+EIL5T+VcXcDjkvMDcZrAY="},"extensions":{"plpgsql":0}}
db_default_recreated_2vtm3yhtfe7vsoyqxjph	db_default_recreated_2vtm3yhtfe7vsoyqxjph	db_default_recreated_2vtm3yhtfe7vsoyqxjph	{"format":1,"name":"recreated","sizeGb":20,"tags":{"kubernetes.io/cr-name":"recreated","db.my.domain/uid":"fec5d129-4c80-f17d-19c2-51314a7c27a9","db.my.domain/namespace":"default","db.my.domain/namespace-uid":"72836b6e-ce28-ea40-0cef-b22a1504ac2d","db.my.domain/class":"postgres","db.my.domain/cluster":"cee6c897-4bbb-19bd-5fec-6f25dfa82363","db.my.domain/incarnation":"2","db.my.domain/managed-by":"externaldatabase-operator","db.my.domain/policies":"recoveryWindow=36500d"},"createdAt":"2026-12-31T00:40:37.629Z","request":"wyFylKnEp2SnTBdU55GjZs","server":"4681462188278909123","address":"127.0.0.1:40193","ready":true,"connectionLimit":30,"locale":{"encoding":"UTF8"},"verifier":"SCRAM-SHA-256$4096:gwgVVbWIyExu2LCEUXQttw==$mZhDw6aJkZr/n+L1mxCCV48nCEcBip7jUkIAWnpc2To=:jJ4S8HyZzeVm27l/97EGmSnFqj5nenRKBpxicuiESEI=","instance":"16385/17084"}
db_default_moved_gdithyamihtw2bewtqzb	db_default_moved_gdithyamihtw2bewtqzb	db_default_moved_gdithyamihtw2bewtqzb	{"format":1,"name":"moved","sizeGb":20,"tags":{"kubernetes.io/cr-name":"moved","db.my.domain/uid":"ec28126b-7c7b-9638-a39f-967f3ec56df2","db.my.domain/namespace":"default","db.my.domain/namespace-uid":"72836b6e-ce28-ea40-0cef-b22a1504ac2d","db.my.domain/class":"postgres","db.my.domain/cluster":"cee6c897-4bbb-19bd-5fec-6f25dfa82363","db.my.domain/incarnation":"1","db.my.domain/managed-by":"externaldatabase-operator","db.my.domain/policies":"onMissing=Report recoveryWindow=36500d","db.my.domain/superseded":"ec28126b-7c7b-9638-a39f-967f3ec56df2"},"createdAt":"2026-12-31T00:40:38.938Z","request":"Fe72czNHoNypxSEEJM8_Co","server":"4681462188278909123","address":"127.0.0.1:40193","ready":true,"locale":{"encoding":"UTF8"},"transfers":{"generation":1,"last":{"request":"81782c8f40fadb2e415e63df53bda9e3","outcome":"committed","attempt":1},"move":{"to":"4867914311412993771/db_default_moved_gdithyamihtw2bewtqzb","stage":"retired","switchedAt":"2026-12-31T00:40:55.716Z","address":"127.0.0.1:24780"}},"logins":[],"connectionLimit":30,"stamp":86400,"instance":"16385/17098","lock":{"purgeAt":"2126-12-07T00:40:55.846Z","otherLogins":[]}}
db_default_restoring_qkehrjzvubsnffyndocn	db_default_restoring_qkehrjzvubsnffyndocn	db_default_restoring_qkehrjzvubsnffyndocn	{"format":1,"name":"restoring","sizeGb":20,"tags":{"kubernetes.io/cr-name":"restoring","db.my.domain/uid":"af57c68d-e6e2-fcb3-d5bc-c31496c99b69","db.my.domain/namespace":"default","db.my.domain/namespace-uid":"72836b6e-ce28-ea40-0cef-b22a1504ac2d","db.my.domain/class":"postgres","db.my.domain/cluster":"cee6c897-4bbb-19bd-5fec-6f25dfa82363","db.my.domain/incarnation":"1","db.my.domain/managed-by":"externaldatabase-operator","db.my.domain/policies":"onMissing=Report recoveryWindow=36500d"},"createdAt":"2026-12-31T00:39:42.548Z","request":"TtmssGf5SGKVcF1gzcvicL","server":"4681462188278909123","address":"127.0.0.1:40193","ready":true,"locale":{"encoding":"UTF8"},"transfers":{"generation":1,"last":{"request":"6fe49bf0f254e4f2a7e2d3e5b49a199b","outcome":"open","attempt":1},"staging":{"name":"db_staging__vv2bgen3f4t3mfqhxmz7_1798677661886","instance":"16385/17210","settings":{"database":{},"owner":{}}}},"connectionLimit":30,"verifier":"SCRAM-SHA-256$4096:R02h7Ko9mZu4KxOkOwOPGQ==$s7Z0do/bKSQJigfmqBgcDGnAGagWDhVRSf3tGblr3ZY=:q+c43MwWNUBt7NH11cS3sV9Gqk3DVYi4iiV517jQvck=","instance":"16385/16971"}
db_default_rotating_66yja5276lrhnbv2hblr	db_default_rotating_66yja5276lrhnbv2hblr	db_default_rotating_66yja5276lrhnbv2hblr	{"format":1,"name":"rotating","sizeGb":20,"tags":{"kubernetes.io/cr-name":"rotating","db.my.domain/uid":"b5aa2e0e-efef-1333-e10d-6e4ae4f62f08","db.my.domain/namespace":"default","db.my.domain/namespace-uid":"72836b6e-ce28-ea40-0cef-b22a1504ac2d","db.my.domain/class":"postgres","db.my.domain/cluster":"cee6c897-4bbb-19bd-5fec-6f25dfa82363","db.my.domain/incarnation":"1","db.my.domain/managed-by":"externaldatabase-operator","db.my.domain/policies":"onMissing=Report recoveryWindow=36500d"},"createdAt":"2026-12-31T00:39:42.308Z","request":"c6nmRzwV3ECe2dQP5Jol1M","server":"4681462188278909123","address":"127.0.0.1:40193","ready":true,"locale":{"encoding":"UTF8"},"connectionLimit":30,"verifier":"SCRAM-SHA-256$4096:xb4b2E22600JRVFYDMTgzw==$q78erLAvHBNDCOi5/nWj7QsVMzm06LYriT50WoOo9Sw=:yjIWaQZYOq4p3yQizNgh2l+YNd0pdwWPs8UPJjs6+bY=","instance":"16385/16962"}
\.
ALTER TABLE ONLY externaldatabase.records
    ADD CONSTRAINT records_database_key UNIQUE (database);
ALTER TABLE ONLY externaldatabase.records
    ADD CONSTRAINT records_pkey PRIMARY KEY (key);
REVOKE CONNECT,TEMPORARY ON DATABASE externaldatabase FROM PUBLIC;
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
CREATE DATABASE orders WITH OID = 16735 TEMPLATE = template0 ENCODING = 'UTF8' LOCALE_PROVIDER = libc LOCALE = 'C';
ALTER DATABASE orders OWNER TO db_default_orders_up4kjqvrfxpiqjcal3mk;
\connect orders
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
ALTER DATABASE orders SET work_mem TO '8MB';
ALTER ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h IN DATABASE orders SET role TO 'db_default_orders_up4kjqvrfxpiqjcal3mk';
\connect orders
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
CREATE EXTENSION IF NOT EXISTS citext WITH SCHEMA public;
COMMENT ON EXTENSION citext IS 'data type for case-insensitive character strings';
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE public.notes (
    note text
);
ALTER TABLE public.notes OWNER TO db_default_orders_up4kjqvrfxpiqjcal3mk;
COPY public.notes (note) FROM stdin;
orders
\.
REVOKE CONNECT,TEMPORARY ON DATABASE orders FROM PUBLIC;
GRANT CONNECT ON DATABASE orders TO "edb operator";
GRANT CONNECT ON DATABASE orders TO db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu;
GRANT CONNECT ON DATABASE orders TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
GRANT USAGE ON SCHEMA public TO db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu;
GRANT USAGE ON SCHEMA public TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
GRANT SELECT ON TABLE public.notes TO db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu;
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE public.notes TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT ALL ON SEQUENCES TO db_default_orders_up4kjqvrfxpiqjcal3mk;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT SELECT ON SEQUENCES TO db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT ALL ON SEQUENCES TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
ALTER DEFAULT PRIVILEGES FOR ROLE db_default_orders_up4kjqvrfxpiqjcal3mk GRANT SELECT ON SEQUENCES TO db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu;
ALTER DEFAULT PRIVILEGES FOR ROLE db_default_orders_up4kjqvrfxpiqjcal3mk GRANT ALL ON SEQUENCES TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT ALL ON FUNCTIONS TO db_default_orders_up4kjqvrfxpiqjcal3mk;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT ALL ON FUNCTIONS TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
ALTER DEFAULT PRIVILEGES FOR ROLE db_default_orders_up4kjqvrfxpiqjcal3mk GRANT ALL ON FUNCTIONS TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT ALL ON SCHEMAS TO db_default_orders_up4kjqvrfxpiqjcal3mk;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT USAGE ON SCHEMAS TO db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT USAGE ON SCHEMAS TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
ALTER DEFAULT PRIVILEGES FOR ROLE db_default_orders_up4kjqvrfxpiqjcal3mk GRANT USAGE ON SCHEMAS TO db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu;
ALTER DEFAULT PRIVILEGES FOR ROLE db_default_orders_up4kjqvrfxpiqjcal3mk GRANT USAGE ON SCHEMAS TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT ALL ON TABLES TO db_default_orders_up4kjqvrfxpiqjcal3mk;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT SELECT ON TABLES TO db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu;
ALTER DEFAULT PRIVILEGES FOR ROLE db_alt_db_default_orders_up4kjqvrfxpiqjcal_ifb4whrz37ntcokae75h GRANT SELECT,INSERT,DELETE,UPDATE ON TABLES TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
ALTER DEFAULT PRIVILEGES FOR ROLE db_default_orders_up4kjqvrfxpiqjcal3mk GRANT SELECT ON TABLES TO db_ro_db_default_orders_up4kjqvrfxpiqjcal3_rnwrdhzhr43xn5zpddbu;
ALTER DEFAULT PRIVILEGES FOR ROLE db_default_orders_up4kjqvrfxpiqjcal3mk GRANT SELECT,INSERT,DELETE,UPDATE ON TABLES TO db_rw_db_default_orders_up4kjqvrfxpiqjcal3_qqizlumbl2czuraug7gx;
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
