"""Requests that AWS refuses and moto accepts. Each rule names its source:

API    the RDS API reference, as shipped in botocore 1.43
Guide  the RDS User Guide; not confirmed against a real account
"""
import datetime
import re

from moto.rds.exceptions import RDSClientError

VERSIONS = {
    "postgres": ["14.12", "15.7", "16.3", "16.13", "16.4", "17.9", "17.2", "18.1"],
    "mysql": ["8.0.39", "8.4.3"],
    "mariadb": ["10.6.18", "10.11.8", "11.4.3"],
}
"""The last version of each major version is its default, which need not be the newest."""

SUCCESSORS = {"16.13": ["17.9"]}
"""Guide, "Choosing a major version": a release cannot be upgraded to one that was published before it."""


def refuse(code, message):
    raise RDSClientError(code, message)


def combination(message):
    refuse("InvalidParameterCombination", message)


def numbers(version):
    return [int(n) for n in re.findall(r"\d+", str(version))]


def major(engine, version):
    return numbers(version)[: 2 if engine in ("mysql", "mariadb") else 1]


def pick_version(engine, wanted):
    """API, EngineVersion: a major version selects its default minor version."""
    fitting = [v for v in VERSIONS.get(engine, [wanted]) if v == wanted or v.startswith(f"{wanted}.")]
    if not fitting:
        combination(f"Cannot find version {wanted} for {engine}")
    return fitting[-1]


def upgrade_targets(engine, version):
    newer = [v for v in VERSIONS.get(engine, []) if numbers(v) > numbers(version)]
    # Only the releases in SUCCESSORS lead to 16.13 or 17.9, which keeps the other upgrades predictable.
    return SUCCESSORS.get(version) or [v for v in newer if v not in ("16.13", "17.9")]


def check_upgrade(instance, version, kw):
    """API, ModifyDBInstance: EngineVersion, AllowMajorVersionUpgrade and DBParameterGroupName."""
    engine, current = instance.engine, instance.engine_version
    if version != current and version not in upgrade_targets(engine, current):
        combination(f"Cannot upgrade {engine} from {current} to {version}")
    if major(engine, version) == major(engine, current):
        return
    if not kw.get("allow_major_version_upgrade"):
        combination("The AllowMajorVersionUpgrade flag must be present when upgrading to a new major version.")
    used = instance.db_parameter_group_name or "default."
    if not used.startswith("default.") and kw.get("db_parameter_group_name", used) == used:
        combination("Current Parameter Group is non-default. You need to explicitly specify a new Parameter Group")


def check_tags(tags):
    """API, Tag. Guide, "Quotas and constraints": 50 tags."""
    allowed = re.compile(r"(?!aws:|rds:)[\w\s.:/=+\-@]*")
    for tag in tags or []:
        key, value = tag["Key"], tag.get("Value", "")
        if not 1 <= len(key) <= 128 or len(value) > 256 or not allowed.fullmatch(key) or not allowed.fullmatch(value):
            refuse("InvalidParameterValue", "Tag keys or values have invalid prefixes, characters or lengths")
    if len(tags or []) > 50:
        refuse("InvalidParameterValue", "Too many tags")


def check_password(password, engine):
    """API, CreateDBInstance: MasterUserPassword."""
    longest = 30 if engine.startswith("oracle") else 41 if engine in ("mysql", "mariadb") else 128
    if not 8 <= len(password) <= longest or re.search(r"[^\x21-\x7e]|[/@\" ]", password):
        refuse(
            "InvalidParameterValue",
            "The parameter MasterUserPassword is not a valid password. Only printable ASCII characters "
            "besides '/', '@', '\"', ' ' may be used.",
        )


def check_instance_class(name, engine):
    """Guide, "Supported DB engines for DB instance classes"."""
    if not re.fullmatch(r"db\.[a-z0-9]+\.[a-z0-9]+", name or ""):
        refuse("InvalidParameterValue", "Invalid DB Instance class")
    graviton = re.match(r"db\.[a-z]+\d+g", name) and engine.startswith(("oracle", "sqlserver"))
    small = engine in ("sqlserver-se", "sqlserver-ee") and re.search(r"t3\.(micro|small|medium|large)", name)
    if graviton or small:
        combination(f"RDS does not support a DB instance with DBInstanceClass={name}, Engine={engine}")


def gp3_baseline(engine, size):
    """Guide, "gp3 storage": returns the included IOPS and throughput, and whether more can be provisioned."""
    if engine.startswith("sqlserver"):
        return 3000, 125, True
    return (12000, 500, True) if size >= (200 if engine.startswith("oracle") else 400) else (3000, 125, False)


def check_volume(engine, kind, size, iops, throughput):
    """API, CreateDBInstance: AllocatedStorage, Iops and StorageThroughput. Guide, "DB instance storage"."""
    sql_server = engine.startswith("sqlserver")
    if not (100 if kind in ("io1", "io2") and not sql_server else 20) <= size <= 65536:
        refuse("InvalidParameterValue", f"Invalid storage size for engine name {engine} and storage type {kind}: {size}")
    if throughput and kind != "gp3":
        combination("StorageThroughput applies only to gp3")
    if kind in ("io1", "io2"):
        if not max(1000, size * (1 if sql_server else 0.5)) <= (iops or 0) <= size * (50 if kind == "io1" else 1000):
            combination(f"Invalid iops to storage (GiB) ratio for engine name {engine} and storage type {kind}")
    elif kind == "gp3":
        least_iops, least_throughput, adjustable = gp3_baseline(engine, size)
        if (iops or throughput) and not adjustable:
            combination(f"You can't specify IOPS or storage throughput for engine {engine} and a storage size of {size}")
        if iops and not least_iops <= iops <= size * 500:
            combination(f"Invalid iops value for engine name {engine} and storage type gp3: {iops}")
        if throughput and not least_throughput <= throughput <= (iops or least_iops) / 4:
            combination(f"Invalid storage throughput for engine name {engine}: {throughput}")
    elif iops:
        combination(f"You can't specify IOPS for storage type {kind}")


def check_limit(limit, size):
    """Guide, "Storage autoscaling": the limit equals the size, which disables autoscaling, or is 10% above it."""
    if limit and limit != size and limit * 10 < size * 11:
        combination("Max storage size must be at least 10% above storage size")


def check_storage_change(instance, kw):
    """API, ModifyDBInstance: AllocatedStorage, Iops and StorageType. Returns the size after rounding."""
    current, iops = instance.allocated_storage, kw.get("iops")
    size, kind = kw.get("allocated_storage", current), kw.get("storage_type", instance.storage_type)
    if size < current:
        combination(f"Requested storage size ({size}) cannot be less than the current storage size ({current}).")
    if size > current:
        size = max(size, -(-current * 11 // 10))
    changes = size > current or kind != instance.storage_type
    if instance.status == "storage-optimization" and (changes or iops not in (None, instance.iops)):
        combination(
            "You can't currently modify the storage of this DB instance because the previous storage "
            "change is being optimized."
        )
    provisioned = kind in ("io1", "io2") or (kind == "gp3" and gp3_baseline(instance.engine, size)[2])
    if provisioned and changes and not iops:
        combination("You must specify both the storage size and iops when modifying the storage size or type")
    if iops and "allocated_storage" not in kw:
        combination("You must specify both the storage size and iops when modifying the iops")
    if changes or iops or kw.get("storage_throughput"):
        check_volume(instance.engine, kind, size, iops, kw.get("storage_throughput"))
    if size > current or "max_allocated_storage" in kw:
        check_limit(kw.get("max_allocated_storage", instance.max_allocated_storage), size)
    return size


def check_state(instance, kw):
    """Guide, "DB instance status": an instance that is out of storage accepts only more storage."""
    others = {"db_instance_class", "engine_version", "multi_az", "backup_retention_period"}
    if instance.status == "storage-full" and others & set(kw):
        combination("You can only modify the allocated storage of a DB instance that is in the storage-full state")


def check_point_in_time(source, kw):
    """API, RestoreDBInstanceToPointInTime: RestoreTime, UseLatestRestorableTime and the errors."""
    time, latest = kw.get("restore_time"), source.latest_restorable_time
    if bool(time) == bool(kw.get("use_latest_restorable_time")):
        combination("Specify either RestoreTime or UseLatestRestorableTime")
    if not source.backup_retention_period:
        refuse("PointInTimeRestoreNotEnabled", "The source has a BackupRetentionPeriod of 0")
    if latest is None:
        refuse("InvalidDBInstanceState", "The source has no backup yet")
    if time:
        time = time.replace(tzinfo=None)
        now = datetime.datetime.now(datetime.timezone.utc).replace(tzinfo=None)
        earliest = max(source.instance_create_time, now - datetime.timedelta(days=source.backup_retention_period))
        if not earliest <= time < latest:
            refuse("InvalidParameterValue", f"The instance can be restored only to a time from {earliest} to {latest}")
