"""The paths of libraries are found and replaced in a .blend of any layout and compression, without Blender."""

import gzip
import struct
from random import Random

import pytest
import zstandard

from mesh.engines.blender.inside import blend_bytes
from mesh.engines.blender.inside.stored_paths import StoredPaths, copy_with_paths, read_paths

HEADERS = (b"BLENDER-v405", b"BLENDER17-01v0500", b"BLENDER_v249", b"BLENDER_V249", b"BLENDER-V279")
PATH_BYTES = 64


def blend(header, *libraries, packed=()):
    """A file with these libraries, after data that looks like one."""
    order, pointer = ">" if b"V" in header[7:] else "<", 4 if b"_" in header else 8

    def section(tag, content):
        return tag + content + bytes(-len(content) % 4)

    def words(*texts):
        return struct.pack(f"{order}I", len(texts)) + b"".join(text + b"\0" for text in texts)

    def block(code, number, data):
        if len(header) > 12:
            return struct.pack("<4sIQQQ", code, number, 1, len(data), 1) + data
        return struct.pack(f"{order}4sI{pointer}xII", code, len(data), number, 1) + data

    def library(path, is_packed):
        data = bytes([is_packed]) * pointer + path.encode().ljust(PATH_BYTES, b"\0")
        return block(b"LI\0\0" if order == "<" else b"\0\0LI", 1, data)

    structs = b"".join(
        (
            b"SDNA",
            section(b"NAME", words(b"*packedfile", b"name[%d]" % PATH_BYTES, b"filename[%d]" % PATH_BYTES)),
            section(b"TYPE", words(b"char", b"FileGlobal", b"Library")),
            section(b"TLEN", struct.pack(f"{order}3H", 1, PATH_BYTES, pointer + PATH_BYTES)),
            section(b"STRC", struct.pack(f"{order}I10H", 2, 1, 1, 0, 2, 2, 2, 0, 0, 0, 1)),
        )
    )
    return b"".join(
        (
            header,
            block(b"GLOB", 0, bytes(PATH_BYTES)),
            block(b"DATA", 0, library("//decoy.blend", False) * 9),
            *(library(path, path in packed) for path in libraries),
            block(b"DNA1", 0, structs),
            block(b"ENDB", 0, b""),
        )
    )


def in_frames(data, size=50):
    """As Blender compresses: frames, and then a seek table."""
    parts = [data[start : start + size] for start in range(0, len(data), size)]
    frames = [zstandard.compress(part) for part in parts]
    table = b"".join(
        struct.pack("<II", len(frame), len(part)) for frame, part in zip(frames, parts, strict=True)
    )
    table += struct.pack("<IBI", len(frames), 0, 0x8F92EAB1)
    return b"".join(frames) + struct.pack("<II", 0x184D2A5E, len(table)) + table


@pytest.mark.parametrize("compress", [bytes, gzip.compress, in_frames])
@pytest.mark.parametrize("header", HEADERS)
def test_a_copy_differs_only_in_the_replaced_path(tmp_path, header, compress):
    original, copy = tmp_path / "shot.blend", tmp_path / "copy.blend"
    original.write_bytes(
        compress(blend(header, r"P:\film\Bühne.blend", "//in.blend", "//set.blend", packed=["//in.blend"]))
    )

    first, second = read_paths(str(original)).libraries
    copy_with_paths(str(original), str(copy), {first: "/mnt/ü.blend"})

    assert (first.filepath, second.filepath) == (r"P:\film\Bühne.blend", "//set.blend")
    assert copy.read_bytes() == blend(
        header, "/mnt/ü.blend", "//in.blend", "//set.blend", packed=["//in.blend"]
    )


def test_large_data_is_skipped_without_decompressing_it(tmp_path, monkeypatch):
    data, decompress, sizes = blend(HEADERS[0], "//set.blend"), blend_bytes._decompressor(), []
    (tmp_path / "shot.blend").write_bytes(in_frames(data))
    monkeypatch.setattr(
        blend_bytes,
        "_decompressor",
        lambda: lambda packed, size: sizes.append(size) or decompress(packed, size),
    )

    assert len(read_paths(str(tmp_path / "shot.blend")).libraries) == 1
    assert sum(sizes) < len(data) / 2


def test_a_path_that_does_not_fit_is_refused(tmp_path):
    (original := tmp_path / "shot.blend").write_bytes(blend(HEADERS[0], "//set.blend"))
    (library,) = read_paths(str(original)).libraries

    with pytest.raises(ValueError, match=r"too long for shot\.blend"):
        copy_with_paths(str(original), str(tmp_path / "copy.blend"), {library: "x" * PATH_BYTES})


@pytest.mark.parametrize("compress", [bytes, gzip.compress, in_frames])
def test_a_damaged_file_is_left_to_blender(tmp_path, compress):
    whole, file, random = compress(blend(HEADERS[0], "//set.blend")), tmp_path / "shot.blend", Random(1)
    results = set()
    for attempt in range(300):
        data = bytearray(whole)
        data[random.randrange(len(data))] = random.choice((0, 255, random.randrange(256)))
        file.write_bytes(data[: random.randrange(len(data))] if attempt % 10 == 0 else data)
        results.add(read_paths(str(file)))

    assert StoredPaths() in results and len(results) > 1
