"""An RDS emulator for tests. It extends moto with:

- Operations that take time (RDS_TIMING: JSON, in seconds). As on AWS, an instance briefly stays "available" with
  PendingModifiedValues after a change is accepted.
- The refusals in rules.py, upgrade targets, and upgrades that are rolled back.
- Unique resource ids, and no endpoint or creation time until provisioning finishes.
- Restored instances that inherit the tags of the snapshot or source, even if the request has tags of its own.
- Point-in-time restores by resource ID, which do not inherit the source's network or parameter group.
- Version prefixes (16 selects the default 16.x), a minimum resize of 10%, and storage optimization.

It may be stricter than AWS: it rejects deletes and changes while another operation is in progress.

On startup it prints the ports of the AWS API and of this admin API:

  GET  /instances                     lists instances, including passwords
  GET  /snapshots                     lists manual snapshots
  POST /set {identifier, ...}         sets moto attributes, or the endpoint's address. With upgrade_failure
                                      (an event's message), upgrades are rolled back. parameter_apply_status
                                      sets the status of the parameter group. In seconds, age backdates the
                                      creation, and backup_lag holds back the latest restorable time.
  POST /vanish {identifier}           removes an instance immediately
  POST /maintain {identifier}         starts the changes that wait for the maintenance window
  POST /clear                         removes all instances and snapshots
  POST /timing {create, modify, ...}  sets operation times
  POST /advance {seconds}             moves the clock forward
"""
import copy
import datetime
import json
import os
import sys
import threading
import time
import types
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import moto.rds.models as models
from moto.core.responses import ActionResult
from moto.moto_server.werkzeug_app import DomainDispatcherApplication, create_backend_app
from moto.rds.responses import RDSResponse
from werkzeug.serving import make_server

# Cache the bytecode of moto, but keep this folder clean.
sys.dont_write_bytecode = True
import rules
from rules import check_password, check_tags, pick_version, refuse

sys.dont_write_bytecode = False

TIMING = {"create": 0.3, "modify": 0.3, "begin": 0.08, "optimize": 0.1, "delete": 0.3}
TIMING.update(json.loads(os.environ.get("RDS_TIMING", "{}")))
CLOCK = {"offset": 0}
LOCK = threading.RLock()
CHANGEABLE = {"available", "storage-optimization", "storage-full"}
DELETABLE = CHANGEABLE | {"failed", "stopped", "restore-error", "insufficient-capacity"}
PENDING = {
    "allocated_storage": "AllocatedStorage",
    "engine_version": "EngineVersion",
    "db_instance_class": "DBInstanceClass",
    "storage_type": "StorageType",
    "iops": "Iops",
    "storage_throughput": "StorageThroughput",
    "multi_az": "MultiAZ",
    "backup_retention_period": "BackupRetentionPeriod",
    "master_user_password": "MasterUserPassword",
}

Backend = models.RDSBackend
Backend.SNAPSHOT_QUOTA = 1_000_000
moto_create = Backend.create_db_instance
moto_replica = Backend.create_db_instance_read_replica
moto_restore = Backend.restore_db_instance_from_db_snapshot
moto_restore_to_time = Backend.restore_db_instance_to_point_in_time
moto_describe = Backend.describe_db_instances
moto_modify = Backend.modify_db_instance
moto_delete = Backend.delete_db_instance
moto_snapshots = Backend.describe_db_snapshots
moto_add_tags = Backend.add_tags_to_resource
moto_remove_tags = Backend.remove_tags_from_resource
moto_endpoint = models.DBInstance.endpoint


def later(instance, seconds, then):
    instance._due = (time.monotonic() + CLOCK["offset"] + seconds, then)


def tick(backend):
    """Runs the state transitions that are due."""
    for instance in list(backend.databases.values()):
        while True:
            due, then = getattr(instance, "_due", (None, None))
            if due is None or time.monotonic() + CLOCK["offset"] < due:
                break
            instance._due = (None, None)
            then(instance)


def detach(instance):
    """Gives an instance its own resource ID and tag list. In moto, a copy shares both with its source."""
    instance.dbi_resource_id = "db-" + uuid.uuid4().hex[:26].upper()
    instance.tags = copy.deepcopy(instance.tags)
    return instance


def replica(self, kw):
    with LOCK:
        return detach(moto_replica(self, kw))


def provision(instance):
    """Gives a volume the IOPS and throughput that its type includes."""
    if instance.storage_type == "gp3":
        iops, throughput, _ = rules.gp3_baseline(instance.engine, instance.allocated_storage)
        instance.iops = max(instance.iops or 0, iops)
        instance.storage_throughput = max(instance.storage_throughput or 0, throughput)
    elif instance.storage_type not in ("io1", "io2"):
        instance.iops = instance.storage_throughput = None


def add_event(instance, category, message):
    event = types.SimpleNamespace(
        source_identifier=instance.db_instance_identifier,
        source_type="db-instance",
        message=message,
        event_categories=[category],
        date=datetime.datetime.now(datetime.timezone.utc),
    )
    instance.backend.events.append(event)


def engine_versions(self):
    engine, version = self.params.get("Engine"), self.params.get("EngineVersion")
    targets = [{"Engine": engine, "EngineVersion": v} for v in rules.upgrade_targets(engine, version)]
    return ActionResult({"DBEngineVersions": [{"Engine": engine, "EngineVersion": version, "ValidUpgradeTarget": targets}]})


def parameter_groups(instance):
    status = getattr(instance, "parameter_apply_status", "in-sync")
    return [{"DBParameterGroupName": g.name, "ParameterApplyStatus": status} for g in instance.db_parameter_groups()]


def create(self, kw):
    with LOCK:
        tick(self)
        identifier = kw["db_instance_identifier"] = kw["db_instance_identifier"].lower()
        if identifier not in self.databases:
            engine = kw.get("engine")
            check_tags(kw.get("tags"))
            size, iops = kw.get("allocated_storage") or 0, kw.get("iops")
            if "source_db_instance_identifier" not in kw:  # Copies pass the attributes of their source.
                kind = kw["storage_type"] = kw.get("storage_type") or ("io1" if iops else "gp3")
                rules.check_volume(engine, kind, size, iops, kw.get("storage_throughput"))
            rules.check_limit(kw.get("max_allocated_storage"), size)
            rules.check_instance_class(kw.get("db_instance_class"), engine)
            if kw.get("manage_master_user_password"):
                if kw.get("master_user_password"):
                    refuse("InvalidParameterCombination", "ManageMasterUserPassword cannot be used with MasterUserPassword")
            elif not kw.get("master_user_password"):
                refuse("InvalidParameterValue", "The parameter MasterUserPassword must be provided")
            else:
                check_password(kw["master_user_password"], engine)
            if (kw.get("master_username") or "").lower() in ("", "admin" if engine == "postgres" else ""):
                refuse("InvalidParameterValue", "MasterUsername admin cannot be used as it is a reserved word")
            if engine in rules.VERSIONS and kw.get("engine_version"):
                kw["engine_version"] = pick_version(engine, kw["engine_version"])
        instance = moto_create(self, kw)
        provision(detach(instance))
        instance.status = "creating"
        instance._made = instance.instance_create_time
        instance.instance_create_time = None

        def made(instance):
            instance.status = "available"
            instance.instance_create_time = instance._made

        later(instance, TIMING["create"], made)
        return instance


def restore(self, name, kw):
    with LOCK:
        snapshot = snapshots(self, None, name)[0]
        if snapshot.status != "available":
            refuse("InvalidDBSnapshotState", f"Snapshot {name} is currently {snapshot.status}")
        return moto_restore(self, name, restore_input(snapshot.database, snapshot, kw))


def restore_input(source, origin, kw):
    """Checks the volume of a restore, and adds the tags of its origin: a snapshot, or the source itself."""
    kind = kw.get("storage_type") or source.storage_type
    iops = kw.get("iops") or (source.iops if kind in ("io1", "io2") else None)
    rules.check_volume(source.engine, kind, origin.allocated_storage, iops, kw.get("storage_throughput"))
    tags = {tag["Key"]: tag for tag in [*origin.tags, *(kw.get("tags") or [])]}
    return {**kw, "tags": list(tags.values())}


def restore_to_time(self, name, target, kw):
    with LOCK:
        tick(self)
        by_id = {i.dbi_resource_id: i for i in self.databases.values()}
        source = self.databases.get(name) if name else by_id.get(kw.get("source_dbi_resource_id"))
        if source is None:
            raise models.DBInstanceNotFoundError(name or kw.get("source_dbi_resource_id"))
        rules.check_point_in_time(source, kw)
        # moto copies every attribute of the source, so it gets a stand-in without those that AWS resets.
        name, stand_in = source.db_instance_identifier, copy.copy(source)
        reset = {"db_subnet_group_name", "db_parameter_group_name", "vpc_security_group_ids", "manage_master_user_password"}
        stand_in.__dict__ = {k: v for k, v in vars(source).items() if k.lstrip("_") not in reset | {"due", "master_user_secret"}}
        if source.manage_master_user_password:
            stand_in._master_user_password = uuid.uuid4().hex
        self.databases[name] = stand_in
        try:
            return moto_restore_to_time(self, name, target, restore_input(source, source, kw))
        finally:
            self.databases[name] = source


def latest_restorable_time(instance):
    if instance.instance_create_time is None or not instance.backup_retention_period:
        return None
    return models.utcnow() - datetime.timedelta(seconds=getattr(instance, "backup_lag", 0))


def describe(self, *args, **kwargs):
    with LOCK:
        tick(self)
        return moto_describe(self, *args, **kwargs)


def modify(self, db_instance_identifier, db_kwargs):
    identifier, kw = db_instance_identifier, db_kwargs
    with LOCK:
        instance = describe(self, identifier)[0]
        if instance.status not in CHANGEABLE or getattr(instance, "_changing", False):
            refuse("InvalidDBInstanceState", "Database instance is not in available state.")
        rules.check_state(instance, kw)
        size = rules.check_storage_change(instance, kw)
        if "allocated_storage" in kw:
            kw["allocated_storage"] = size
        if kw.get("engine_version"):
            if kw["engine_version"] != instance.engine_version:
                kw["engine_version"] = pick_version(instance.engine, kw["engine_version"])
            rules.check_upgrade(instance, kw["engine_version"], kw)
        if kw.get("db_instance_class"):
            rules.check_instance_class(kw["db_instance_class"], instance.engine)
        if kw.get("master_user_password"):
            if instance.manage_master_user_password and kw.get("manage_master_user_password") is not False:
                refuse("InvalidParameterCombination", "The master password is managed by Secrets Manager")
            check_password(kw["master_user_password"], instance.engine)
        # A value replaces the queued one. The current value therefore cancels a queued change.
        queued = dict(getattr(instance, "_queued", {}))
        for attribute in PENDING:
            value = kw.pop(attribute, None)
            if value is None:
                continue
            queued[attribute] = value
            if value == instance.__dict__.get(f"_{attribute}", instance.__dict__.get(attribute)):
                del queued[attribute]
        at_once = bool(kw.get("apply_immediately"))
        result = moto_modify(self, identifier, kw)
        instance._queued = queued
        apply_queued(instance, PENDING if at_once else ["master_user_password"])
        return result


def apply_queued(instance, attributes):
    """Starts the queued changes of these attributes. The others stay queued for the maintenance window."""
    queued = getattr(instance, "_queued", {})
    wanted = {a: v for a, v in queued.items() if a in attributes}

    def show():
        instance.pending_modified_values = {
            PENDING[a]: "****" if a == "master_user_password" else v for a, v in queued.items()
        }

    def begin(instance):
        only_password = set(wanted) == {"master_user_password"}
        changing = "upgrading" if "engine_version" in wanted else "modifying"
        instance.status = "resetting-master-credentials" if only_password else changing
        later(instance, TIMING["modify"], done)

    def done(instance):
        failure = getattr(instance, "upgrade_failure", None)
        for attribute, value in wanted.items():
            del queued[attribute]
            if attribute == "engine_version" and failure:
                # User Guide, "Upgrading a DB instance engine version": only an event reports the rollback.
                add_event(instance, "maintenance", failure)
                add_event(instance, "backup", "Finished DB Instance backup")
            else:
                setattr(instance, attribute, value)
        provision(instance)
        show()
        instance._changing = False
        instance.status = "available"
        if "allocated_storage" in wanted:
            instance.status = "storage-optimization"
            later(instance, TIMING["optimize"], lambda i: setattr(i, "status", "available"))

    show()
    if wanted:
        instance._changing = True
        later(instance, TIMING["begin"], begin)


def delete(
    self,
    db_instance_identifier,
    final_db_snapshot_identifier=None,
    skip_final_snapshot=False,
    delete_automated_backups=True,
):
    with LOCK:
        tick(self)
        identifier = db_instance_identifier.lower()
        instance = self.databases.get(identifier)
        snapshot = final_db_snapshot_identifier and final_db_snapshot_identifier.lower()
        if instance is not None:
            if instance.status == "deleting":
                refuse("InvalidDBInstanceState", f"Instance {identifier} is already being deleted.")
            if not skip_final_snapshot and not snapshot:
                refuse(
                    "InvalidParameterCombination",
                    "FinalDBSnapshotIdentifier is required unless SkipFinalSnapshot is specified.",
                )
            if skip_final_snapshot and snapshot:
                refuse(
                    "InvalidParameterCombination",
                    "FinalDBSnapshotIdentifier can not be specified when deleting with SkipFinalSnapshot.",
                )
            allowed = CHANGEABLE if snapshot else DELETABLE
            if instance.status not in allowed and (snapshot or not instance.status.startswith("incompatible-")):
                refuse("InvalidDBInstanceState", f"Instance {identifier} is currently {instance.status}")
        result = moto_delete(self, identifier, snapshot, skip_final_snapshot, delete_automated_backups)
        instance.status = "deleting"
        self.databases[identifier] = instance  # moto drops it at once
        if snapshot:
            self.database_snapshots[snapshot].status = "creating"

        def gone(instance):
            self.databases.pop(identifier, None)
            if snapshot and snapshot in self.database_snapshots:
                self.database_snapshots[snapshot].status = "available"

        later(instance, TIMING["delete"], gone)
        return result


def snapshots(self, *args, **kwargs):
    with LOCK:
        tick(self)
        return moto_snapshots(self, *args, **kwargs)


def add_tags(self, arn, tags):
    with LOCK:
        tick(self)
        check_tags(tags)
        return moto_add_tags(self, arn, tags)


def remove_tags(self, arn, keys):
    with LOCK:
        tick(self)
        return moto_remove_tags(self, arn, keys)


Backend.create_db_instance = create
Backend.create_db_instance_read_replica = replica
Backend.restore_db_instance_from_db_snapshot = restore
Backend.restore_db_instance_to_point_in_time = restore_to_time
Backend.describe_db_instances = describe
Backend.modify_db_instance = modify
Backend.delete_db_instance = delete
Backend.describe_db_snapshots = snapshots
Backend.add_tags_to_resource = add_tags
Backend.remove_tags_from_resource = remove_tags
RDSResponse.describe_db_engine_versions = engine_versions
models.DBInstance.db_parameter_group_status_list = property(parameter_groups)
models.DBInstance.latest_restorable_time = property(latest_restorable_time)
models.DBInstance.endpoint = property(
    lambda self: None
    if self.instance_create_time is None
    else {"Address": getattr(self, "_address", None) or moto_endpoint.fget(self)["Address"], "Port": self.port}
)


def backends():
    for account in list(models.rds_backends.values()):
        yield from list(account.values())


def find(identifier):
    for backend in backends():
        if identifier in backend.databases:
            return backend, backend.databases[identifier]
    raise KeyError(identifier)


class Admin(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def reply(self, status, value):
        body = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        with LOCK:
            for backend in backends():
                tick(backend)
            if self.path == "/snapshots":
                every = [
                    {"name": s.db_snapshot_identifier, "resourceId": s.dbi_resource_id, "status": s.status}
                    for backend in backends()
                    for s in backend.database_snapshots.values()
                    if s.snapshot_type == "manual"
                ]
            else:
                every = [
                    {
                        "identifier": i.db_instance_identifier,
                        "resourceId": i.dbi_resource_id,
                        "region": backend.region_name,
                        "status": i.status,
                        "engineVersion": i.engine_version,
                        "allocatedStorage": i.allocated_storage,
                        "storage": [i.storage_type, i.iops, i.storage_throughput],
                        "pending": getattr(i, "pending_modified_values", None) or {},
                        "instanceClass": i.db_instance_class,
                        "multiAz": i.multi_az,
                        "backupRetentionDays": i.backup_retention_period,
                        "publiclyAccessible": i.publicly_accessible,
                        "maintenanceWindow": i.preferred_maintenance_window,
                        "username": i.master_username,
                        "password": i.__dict__.get("_master_user_password"),
                        "deletionProtection": i.deletion_protection,
                        "encrypted": i.storage_encrypted,
                        "tags": {t["Key"]: t["Value"] for t in i.tags},
                    }
                    for backend in backends()
                    for i in backend.databases.values()
                ]
            self.reply(200, every)

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers.get("content-length") or 0)) or b"{}")
        with LOCK:
            if self.path == "/timing":
                TIMING.update(body)
            elif self.path == "/advance":
                CLOCK["offset"] += body["seconds"]
            elif self.path == "/clear":
                for backend in backends():
                    backend.databases.clear()
                    backend.database_snapshots.clear()
            else:
                backend, instance = find(body.pop("identifier"))
                if self.path == "/vanish":
                    backend.databases.pop(instance.db_instance_identifier)
                if self.path == "/maintain":
                    apply_queued(instance, PENDING)
                if "age" in body:
                    instance.instance_create_time -= datetime.timedelta(seconds=body.pop("age"))
                if "address" in body:
                    instance._address = body.pop("address")
                for attribute, value in body.items():
                    setattr(instance, attribute, copy.deepcopy(value))
        self.reply(200, {})


def logging_app(service):
    """Creates a moto app that logs its exceptions."""
    app = create_backend_app(service)
    app.config["PROPAGATE_EXCEPTIONS"] = True
    return app


def serialized(app):
    """Handles one request at a time, because moto's backends are not thread-safe."""

    def handle(environ, start_response):
        with LOCK:
            return app(environ, start_response)

    return handle


if __name__ == "__main__":
    admin = ThreadingHTTPServer(("127.0.0.1", 0), Admin)
    threading.Thread(target=admin.serve_forever, daemon=True).start()
    server = make_server("127.0.0.1", 0, serialized(DomainDispatcherApplication(logging_app)), threaded=True)
    print("READY " + json.dumps({"api": server.server_port, "admin": admin.server_port}), flush=True)
    server.serve_forever()
