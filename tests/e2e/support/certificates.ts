/** Generates the certificates and keys of a test cluster with `openssl`. */
import { runOrThrow } from "./process.ts";

const NEW_KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"];
const SERVER_NAMES =
  "IP:127.0.0.1,IP:10.0.0.1,DNS:localhost,DNS:kubernetes,DNS:kubernetes.default,DNS:kubernetes.default.svc";

/** Writes `{ca,server,admin}.{crt,key}` and the token signing keys `sa.{key,pub}` to `dir`. */
export async function makeCertificates(dir: string, serverNames = SERVER_NAMES): Promise<void> {
  const openssl = (...args: string[]) => runOrThrow("openssl", args, { cwd: dir });
  const signed = async (name: string, subject: string, extension: string) => {
    await Deno.writeTextFile(`${dir}/${name}.ext`, `${extension}\n`);
    await openssl("req", ...NEW_KEY, "-subj", subject, "-keyout", `${name}.key`, "-out", `${name}.csr`);
    await openssl(
      ...["x509", "-req", "-in", `${name}.csr`, "-CA", "ca.crt", "-CAkey", "ca.key", "-CAcreateserial"],
      ...["-days", "30", "-out", `${name}.crt`, "-extfile", `${name}.ext`],
    );
  };
  await openssl(
    ...["req", "-x509", ...NEW_KEY, "-days", "30", "-subj", "/CN=test-ca"],
    ...["-keyout", "ca.key", "-out", "ca.crt"],
    ...["-addext", "keyUsage=critical,keyCertSign"],
  );
  await signed("server", "/CN=kube-apiserver", `subjectAltName=${serverNames}`);
  await signed("admin", "/O=system:masters/CN=admin", "extendedKeyUsage=clientAuth");
  await openssl("ecparam", "-genkey", "-noout", "-name", "prime256v1", "-out", "sa.key");
  await openssl("ec", "-in", "sa.key", "-pubout", "-out", "sa.pub");
}
