/**
 * The parts of the operator, for the classes in this folder, which connect them with each other.
 *
 * @module
 */
import type { ProviderAccount } from "../../account/account.ts";
import type { Cluster } from "../../kube/port.ts";
import type { Reflector } from "../../kube/reflector/reflector.ts";
import type { ClassRegistry } from "../classes/registry.ts";
import type { OperatorDeps } from "../deps.ts";
import type { PasswordInformer } from "../password_informer.ts";
import type { SecretInformer } from "../secret_informer.ts";
import type { Supervisor } from "../supervisor.ts";
import type { WaitingResources } from "../waiting/waiting_resources.ts";
import type { Term } from "./term.ts";

/** The parts are created one after another, so a constructor must not use those that come later. */
export interface OperatorParts {
  readonly deps: OperatorDeps;
  /** Aborts when the operator stops. */
  readonly stopped: AbortSignal;
  readonly term: Readonly<Term>;
  /** The Kubernetes client, which refuses writes outside the term. */
  readonly cluster: Cluster;
  /** Throws until the ID has been read. */
  readonly clusterId: string;
  /** The provider account of the shorthand class, if `--provider` defines one. */
  readonly shorthand: ProviderAccount | undefined;
  readonly classes: ClassRegistry;
  readonly waiting: WaitingResources;
  readonly supervisor: Supervisor;
  readonly secretInformer: SecretInformer;
  readonly passwordInformer: PasswordInformer;
  readonly reflector: Reflector;
}

/** Returns whether all resources have been listed and delivered to their actors. */
export function isSynced({ reflector, supervisor }: OperatorParts): boolean {
  return reflector.synced && supervisor.backlog === 0;
}
