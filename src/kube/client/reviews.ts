/**
 * Authenticates tokens with TokenReview and checks permissions with SubjectAccessReview.
 *
 * @module
 */
import { AuthenticationV1Api, AuthorizationV1Api } from "@kubernetes/client-node";
import { apiConfiguration, send } from "./request.ts";
import type { Transport } from "../transport/transport.ts";

/** An authenticated user. */
export interface Identity {
  readonly username: string;
  readonly uid?: string | undefined;
  readonly groups: readonly string[];
  readonly extra: Readonly<Record<string, string[]>>;
}

/**
 * Checks tokens and permissions with the API server. Methods reject with a `KubeError` or the abort reason.
 */
export interface Reviews {
  /** Returns the token's user, or `undefined` if the token is invalid. */
  identify(token: string, signal: AbortSignal): Promise<Identity | undefined>;
  /** Returns whether the user has the `get` permission on a non-resource URL. */
  mayGet(identity: Identity, path: string, signal: AbortSignal): Promise<boolean>;
}

/**
 * Creates a client for TokenReviews and SubjectAccessReviews. Pass a transport from `Transport.separate`, so
 * that a flood of requests to the operator's HTTP server cannot delay reconciliation.
 */
export function createReviews(transport: Transport): Reviews {
  const authentication = new AuthenticationV1Api(apiConfiguration(transport));
  const authorization = new AuthorizationV1Api(apiConfiguration(transport));
  return {
    identify(token, signal) {
      const call = { verb: "create", action: "Reviewing a token", signal };
      const body = { apiVersion: "authentication.k8s.io/v1", kind: "TokenReview", spec: { token } };
      return send(transport, call, async (via) => {
        const { status } = await authentication.createTokenReview({ body }, via);
        const { authenticated, user } = status ?? {};
        if (authenticated !== true || !user?.username) return undefined;
        const { username, uid, groups = [], extra = {} } = user;
        return { username, uid, groups, extra };
      });
    },
    mayGet({ username, uid, groups, extra }, path, signal) {
      const call = { verb: "create", action: `Reviewing the access to ${path}`, signal };
      const body = {
        apiVersion: "authorization.k8s.io/v1",
        kind: "SubjectAccessReview",
        spec: {
          user: username,
          groups: [...groups],
          extra: { ...extra },
          nonResourceAttributes: { path, verb: "get" },
          ...(uid === undefined ? {} : { uid }),
        },
      };
      return send(transport, call, async (via) => {
        const { status } = await authorization.createSubjectAccessReview({ body }, via);
        return status?.allowed === true && status.denied !== true;
      });
    },
  };
}
