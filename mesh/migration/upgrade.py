"""Brings a data folder to this release's formats when its node starts. The caller holds the folder's lock.

The identity is migrated first. Jobs follow once the node has loaded it, because their conversion needs the node id.
"""

from __future__ import annotations

from mesh.config.paths import Paths
from mesh.config.settings import CacheConfig
from mesh.identity.identity import Identity
from mesh.migration.errors import NotMigrated
from mesh.migration.format1_identity import migrate_identity, needs_migration
from mesh.migration.format1_jobs import migrate_jobs
from mesh.migration.format1_pending import migrate_pending
from mesh.migration.formats import BACKUP_FOLDER, check_formats, declare_current


def upgrade_identity(paths: Paths, *, replaceable: bool = False) -> None:
    """Call this before loading the identity. Raises NewerFormat, and the errors of `migrate_identity`."""
    check_formats(paths.home)
    migrate_identity(paths.identity, paths.home / BACKUP_FOLDER, replaceable=replaceable)


def upgrade_jobs(paths: Paths, cache: CacheConfig, identity: Identity) -> None:
    """Call this before opening the stores. It completes the migration. Raises OSError, DiskFault."""
    backup = paths.home / BACKUP_FOLDER
    migrate_pending(paths.pending, backup)
    migrate_jobs(paths, cache, identity.node_id, backup)
    declare_current(paths.home)


def require_current_identity(paths: Paths) -> None:
    """For commands that read the identity without being the node, and so must not migrate it.

    Raises NewerFormat, NotMigrated.
    """
    check_formats(paths.home)
    if needs_migration(paths.identity, paths.home / BACKUP_FOLDER):
        raise NotMigrated(home=paths.home)
