"""Where nodes stand: the path of a site, such as `paris/floor2`, is a place in a tree of groups.

Nodes with the same path are a *site*; they reach each other directly. A site is the lowest kind of group. Above it each part of
the path is a group of what lies under it, and the mesh as a whole is the highest. For `paris/floor2`, from the lowest:

    paris/floor2/    the site: the nodes with just this path
    paris/floor2     the site, and sites further down, such as paris/floor2/lab
    paris            all of Paris
    (empty)          the mesh
"""

from __future__ import annotations

import zlib
from functools import lru_cache

MESH = ""
"""The highest group."""
NEVER, ALWAYS = 0, 255
"""The fitness of a node whose owner does not want it to be a relay, and of one that is to be one."""


def site_group(site: str) -> str:
    """The group of the nodes whose path is `site`."""
    return f"{site}/"


@lru_cache(maxsize=4096)
def groups_of(site: str) -> tuple[str, ...]:
    """The groups that a node at `site` belongs to, the lowest first and the mesh last."""
    parts = site.split("/") if site else []
    above = ("/".join(parts[:length]) for length in range(len(parts), -1, -1))
    return (site_group(site), *above)


def parent_of(group: str) -> str | None:
    """The group right above; None for the mesh."""
    if group == MESH:
        return None
    return group.rpartition("/")[0]


def child_of(group: str, site: str) -> str | None:
    """Which of the groups right below `group` a node at `site` belongs to; None where it is not in `group`."""
    groups = groups_of(site)
    if group not in groups[1:]:
        return None
    return groups[groups.index(group) - 1]


def is_in(group: str, site: str) -> bool:
    """Whether a node at `site` belongs to `group`."""
    return group in groups_of(site)


def parting(mine: str, theirs: str) -> tuple[str, str]:
    """The groups, neighbours of each other, by which two different sites first differ: for `paris/floor1` and
    `paris/floor2/lab` these are `paris/floor1` and `paris/floor2`."""
    shared = next(group for group in groups_of(mine) if is_in(group, theirs))
    of_mine, of_theirs = child_of(shared, mine), child_of(shared, theirs)
    assert of_mine is not None and of_theirs is not None, "the same site"
    return of_mine, of_theirs


def mark_of(group: str) -> bytes:
    """Four bytes that stand for a group where its name would take too much room."""
    return zlib.crc32(group.encode()).to_bytes(4, "big")
