/**
 * The formats of names and labels that both CRDs use.
 *
 * @module
 */
import { matching } from "./rules.ts";

const DNS_LABEL = "[a-z0-9]([-a-z0-9]*[a-z0-9])?";
const DNS_NAME = `${DNS_LABEL}(\\.${DNS_LABEL})*`;
const LABEL = "[A-Za-z0-9]([\\w.-]{0,61}[A-Za-z0-9])?";

/** The name of a namespace. */
export const NAMESPACE = matching(
  new RegExp(`^${DNS_LABEL}$`),
  "must have only lowercase letters, digits and hyphens, and start and end with a letter or digit, such as team-a",
);

/** The name of a Kubernetes object. */
export const OBJECT_NAME = matching(
  new RegExp(`^${DNS_NAME}$`),
  "must have only lowercase letters, digits, hyphens and dots, and start and end with a letter or digit, such as my-name",
);

/** Like {@linkcode OBJECT_NAME}, but can be empty. */
export const OPTIONAL_NAME = matching(new RegExp(`^(${DNS_NAME})?$`), OBJECT_NAME.message);

/** The key of a label or an annotation. */
export const LABEL_KEY = matching(
  new RegExp(`^(${DNS_NAME}/)?${LABEL}$`),
  "a key must have up to 63 letters, digits, hyphens, underscores and dots, after an optional domain, such as team or example.com/team",
);

/** The value of a label. */
export const LABEL_VALUE = matching(
  new RegExp(`^(${LABEL})?$`),
  "a label value must have up to 63 letters, digits, hyphens, underscores and dots, and start and end with a letter or digit, such as team-a",
);

/** A key in a Secret's data. */
export const SECRET_KEY = matching(
  /^[\w.-]{1,253}$/,
  "a key must have up to 253 letters, digits, hyphens, underscores and dots, such as DATABASE_URL",
);

/** The name of a database engine. */
export const ENGINE = matching(
  /^[A-Za-z][A-Za-z0-9-]*$/,
  "must start with a letter and have only letters, digits and hyphens, such as postgres",
);

/** The version of an engine, or a prefix of it. */
export const ENGINE_VERSION = matching(
  /^[0-9A-Za-z][0-9A-Za-z._+-]*$/,
  'must start with a digit or letter and have only digits, letters and ._+-, such as "16" or "8.0.36"',
);

/** The name that a resource chooses for its database on a database server. */
export const DATABASE_NAME = matching(
  /^[a-z][a-z0-9_-]{0,62}$/,
  "must start with a lowercase letter and have at most 63 lowercase letters, digits, _ and -, such as my_orders",
);
