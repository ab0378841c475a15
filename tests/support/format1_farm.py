"""The recorded farm of release b57ee70, whose jobs are migrated one data folder at a time."""

from mesh.blocks.records import RecordStore
from mesh.config.paths import Paths
from mesh.config.settings import CacheConfig
from mesh.migration.format1_jobs import migrate_jobs
from mesh.sched.events import RestoredRecord
from mesh.wire.codec import decode_record
from mesh.wire.records import RECORDS
from tools.releases.folders import unpack


class Format1Farm:
    def __init__(self, folder):
        self.folder, self.facts = folder, unpack("b57ee70", folder)

    def node_id(self, name):
        return next(bytes.fromhex(node["node"]) for node in self.facts["nodes"] if node["name"] == name)

    def old_id(self, name):
        return next(bytes.fromhex(job["job"]) for job in self.facts["jobs"] if job["name"] == name)

    def migrate(self, node, cache=None):
        """Returns the node's records afterwards."""
        home = self.folder / node
        migrate_jobs(Paths(home, home), cache or CacheConfig(), self.node_id(node), home / "format-1")
        with RecordStore(home / "records.sqlite") as store:
            rows = [(job, key, data) for job in store.jobs() for key, data in store.read(job)]
        return tuple(
            RestoredRecord(job, key, decode_record(RECORDS[key[0]], data)) for job, key, data in rows
        )
