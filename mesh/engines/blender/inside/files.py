"""The scan at submit: lists the files that the open .blend may read at any frame.

It errs on the side of uploading. `uploads.py` makes a job's files from the result.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any

import bpy

from .datablocks import all_point_caches, node_trees
from .disk import SNAPSHOT_MARK, NumberedFiles, Spellings, cached_in, numbered_like
from .library_links import LibraryLink
from .names import Name, computes_paths, names
from .repairs import repairs_of
from .timing import about_point_cache
from .usd import ENDINGS, with_parts

_POINT_FILE = re.compile(r"(.+)_\d+_(\d+)\.bphys", re.DOTALL)
"""The stem and the index of a point cache's file."""


class Scan:
    def __init__(self, links: Sequence[LibraryLink] = ()) -> None:
        """`links` is what `open_at_home` has returned."""
        self._links = links
        self._spellings = Spellings()
        self._files: dict[str, None] = {}
        self.named: set[str] = set()
        """The files in `facts` that only `names` lead to."""
        self._absent: dict[str, None] = {}
        self._probed: dict[str, None] = {}
        self._sequences: dict[str, dict[str, Any]] = {}
        self._numbered: list[dict[str, object]] = []
        self._point_caches: list[dict[str, object]] = []
        self._fluids: list[tuple[str, int, bool]] = []
        self._mapped: dict[str, str] = {}

    def on_disk(self, name: Name) -> str:
        return self._spellings.resolve(name.path)

    def facts(self, seen: Sequence[Any]) -> dict[str, object]:
        """Return the paths, which are all absolute. `files` includes required files that are missing.

        `seen` has the point caches and fluid domains that the picture depends on. Only their files are required.
        """
        caches = bpy.types.PointCache, bpy.types.FluidDomainSettings
        named = [
            replace(name, required=False)
            if isinstance(name.holder, caches) and name.holder not in seen
            else name
            for name in names()
        ]
        self._probed.update(dict.fromkeys(name.path for name in names(of_brushes=True)))
        for name in named:
            self._add_name(name)
            self._mapped |= name.mapping
        self.named = set(self._files)
        # The open file has the repaired paths, but nodes start from the written ones. Brushes and add-ons do not count.
        links = [link for link in self._links if link.found in self._files]
        for link in links:
            self.on_disk(link)
            self._mapped |= link.mapping
        for owner, cache in all_point_caches():
            if cache.use_disk_cache and not cache.use_external:
                self.named -= self._add_cache(_cache_folder(owner), required=cache.is_baked and cache in seen)
            if cache in seen and (cache.use_external or (cache.use_disk_cache and cache.is_baked)):
                self._describe_point_cache(owner, cache)
        self._drop_played_frames()
        rooted = [name for name in (*named, *links) if not name.starts_at_blend]
        listed = dict.fromkeys(_listed_by_blender())
        bundled = os.path.join(os.path.realpath(bpy.utils.system_resource("DATAFILES")), "")
        return {
            "files": list(self._files),
            "absolute": bool(rooted),
            "scan": {
                "unused": [file for file in listed if file not in self._files and file not in self._probed],
                "bundled": [
                    file
                    for file in self._files
                    if os.path.realpath(file).startswith(bundled) and os.path.isfile(file)
                ],
                "absent": list(self._absent),
                "probed": list(self._probed),
                "aliases": self._spellings.aliases,
                "sequences": list(self._sequences.values()),
                "computes_paths": computes_paths(),
                "needs_file_map": bool(self._mapped) or any(map(_needs_file_map, named)),
                "mapped": self._mapped,
                "repairs": repairs_of(links),
                "written": dict(map(_written_folder, named)),
                "numbered": self._numbered,
                "point_caches": self._point_caches,
                "fluids": self._fluids,
            },
        }

    def files_of(self, chosen: Iterable[Name]) -> dict[str, Any]:
        """Return the `files` and `sequences` of some names. Call this instead of `facts`."""
        for name in chosen:
            self._add_name(name)
        return {"files": list(self._files), "sequences": list(self._sequences.values())}

    def _drop_played_frames(self) -> None:
        """The farm simulates unbaked caches again, and Blender may rewrite their files whenever it opens the scene."""
        caches: dict[bool, set[tuple[object, object]]] = {True: set(), False: set()}
        for owner, cache in all_point_caches():
            if cache.use_disk_cache and not cache.use_external:
                about = about_point_cache(owner, cache, self._spellings.resolve(_cache_folder(owner)))
                caches[cache.is_baked].update([(about["stem"], about["index"])] if about else ())
        played = caches[False] - caches[True]
        for file in list(self._files) if played else ():
            if (match := _POINT_FILE.fullmatch(file)) and (match[1], int(match[2])) in played:
                del self._files[file]

    def _describe_point_cache(self, owner: Any, cache: Any) -> None:
        folder = Name(cache, "filepath", owner).path if cache.use_external else _cache_folder(owner)
        folder = self._spellings.resolve(folder)
        # An empty folder is reported as a whole.
        if folder not in self._files and (about := about_point_cache(owner, cache, folder)):
            self._point_caches.append(about)

    def _add_name(self, name: Name) -> None:
        path = name.path
        if name.kind == "sequence":
            self._add_sequence(name)
        elif name.kind == "folder":
            self._add_cache(path, required=name.required)
            if name.field == "cache_directory":
                self._fluids.append(
                    (self._spellings.resolve(path), name.holder.cache_frame_offset, name.required)
                )
        elif name.kind == "tiles":
            for tile in name.holder.tiles:
                self._add(tile_path(path, tile.number))
        elif name.kind == "strip":
            for picture in name.holder.elements:
                self._add(os.path.join(path, picture.filename))
        elif path.lower().endswith(ENDINGS):
            for part in with_parts(path, self._spellings.resolve):
                self._add(part)
        else:
            self._add(path, required=name.required)

    def _add(self, path: str, *, required: bool = True) -> None:
        found = self._spellings.resolve(path)
        if required or os.path.isfile(found):
            self._files[found] = None
        if not os.path.isfile(found):
            self._absent[path] = None

    def _add_cache(self, folder: str, *, required: bool) -> set[str]:
        """Return the files. If a required cache is empty, its folder is what is missing."""
        found = self._spellings.resolve(folder)
        files = cached_in(found) or ([found] if required else [])
        self._files.update(dict.fromkeys(files))
        self._probed[folder] = None
        return set(files)

    def _add_sequence(self, name: Name) -> None:
        sequence = numbered_like(name.path, self._spellings)
        if sequence is None or not sequence.files:
            self._add(name.path)
        if sequence is None:
            return
        self._files.update(dict.fromkeys(file for _, file in sequence.files))
        is_image = isinstance(name.holder, bpy.types.Image)
        if is_image or isinstance(name.holder, bpy.types.Volume):
            self._describe_sequence(name, sequence)
        # Blender finds the length of other sequences by looking for the next file.
        as_named = os.path.join(os.path.dirname(name.path), os.path.basename(sequence.pattern))
        (self._absent if is_image else self._probed)[as_named] = None
        if gaps := sequence.gaps():
            about = {key: getattr(sequence, key) for key in ("pattern", "prefix", "suffix", "digits")}
            entry = self._sequences.setdefault(sequence.pattern, {**about, "gaps": gaps, "users": []})
            entry["users"] += _users_of(name.holder) if is_image else []

    def _describe_sequence(self, name: Name, sequence: NumberedFiles) -> None:
        holder = name.holder
        if is_volume := isinstance(holder, bpy.types.Volume):
            users = [(holder.frame_start, holder.frame_duration, holder.frame_offset, holder.sequence_mode)]
        else:
            users = [(*user[:3], "REPEAT" if user[3] else "IMAGE") for user in _users_of(holder)]
        about = {key: getattr(sequence, key) for key in ("prefix", "suffix", "digits", "files")}
        named = self.on_disk(name)
        self._numbered.append({**about, "named": named, "users": users, "is_volume": is_volume})


def _written_folder(name: Name) -> tuple[str, str]:
    """Return the folder of a name's files, and how the .blend spells it, up to the last separator."""
    text = getattr(name.holder, name.field)
    if name.kind == "strip":
        return name.path, text if text.endswith(("/", "\\")) else f"{text}/"
    return os.path.dirname(name.path), re.sub(r"[^/\\]*[/\\]?\Z", "", text)


def _needs_file_map(name: Name) -> bool:
    """Return whether nodes of release 0.1.0 would fail to find a file that is uploaded."""
    is_bare = not name.text.startswith("/")
    is_new = is_bare or name.climbs_above_root or (name.is_absolute and name.moved_since_0_2)
    return is_new and os.path.exists(name.path)


def _users_of(image: Any) -> list[tuple[int, int, int, bool]]:
    """Return the start, duration, offset and repetition with which each node or texture shows an image sequence."""
    holders = (*(node for _, tree in node_trees() for node in tree.nodes), *bpy.data.textures)
    users = [getattr(one, "image_user", one) for one in holders if getattr(one, "image", None) == image]
    return [
        (user.frame_start, user.frame_duration, user.frame_offset, user.use_cyclic)
        for user in users
        if hasattr(user, "frame_duration")
    ]


def _listed_by_blender() -> Iterator[str]:
    """Yield the existing files in Blender's own list of paths, except those that data was merely appended from."""
    folder, data = os.path.dirname(bpy.data.filepath), bpy.data
    kinds = (getattr(data, one.identifier) for one in data.bl_rna.properties if one.type == "COLLECTION")
    origins = (getattr(block, "library_weak_reference", None) for kind in kinds for block in kind)
    appended = {Name(origin, "filepath").path for origin in origins if origin}
    for text in bpy.utils.blend_paths(absolute=True, packed=False):
        path = os.path.normpath(os.path.join(folder, text))
        if path not in appended and os.path.isfile(path):
            yield path


def tile_path(path: str, number: int) -> str:
    down, right = divmod(number - 1001, 10)
    return path.replace("<UDIM>", str(number)).replace("<UVTILE>", f"u{right + 1}_v{down + 1}")


def _cache_folder(owner: Any) -> str:
    """Return the folder in which Blender keeps the disk caches of a data-block. It is named after the .blend."""
    folder, file = os.path.split(Name(owner.library, "filepath").path if owner.library else bpy.data.filepath)
    return os.path.join(folder, f"blendcache_{SNAPSHOT_MARK.sub('', os.path.splitext(file)[0])}")
