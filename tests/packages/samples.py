"""Small valid packages, and ways to damage them. Their frames have real headers, but hold no image."""

import base64
import hashlib
import re
import struct

from mesh.packages.settings import DcpSettings, ImfSettings
from tests.support.packages import Packager, hiss

DCP = Packager.of(DcpSettings(), (1998, 1080))
IMF = Packager.of(ImfSettings(), (1920, 1080))


def codestream(packager, *, parts=(100, 100, 100), markers=(0xFF55,), **changes):
    frames = packager.format
    given = {"rsiz": frames.rsiz, "width": frames.width, "tile": frames.width, "left": 0, "bits": frames.bits}
    given |= {"order": 4, "layers": 1, "levels": 5, "block": 3, "wavelet": 0, "precinct": 0x88, "guard": 1}
    given |= changes
    rsiz, width, tile, left, bits, order, layers, levels, block, wavelet, precinct, guard = given.values()
    siz = struct.pack(
        ">H8IH", rsiz, width + left, frames.height, left, 0, tile + left, frames.height, 0, 0, 3
    )
    cod = struct.pack(">BBH7B", 1, order, layers, 1, levels, block, block, 0, wavelet, 0x77)
    segments = {
        0xFF51: siz + bytes([bits - 1, 1, 1]) * 3,
        0xFF52: cod + bytes([precinct] * levels),
        0xFF5C: bytes([guard << 5]),
        **dict.fromkeys(markers, b""),
    }
    header = b"".join(struct.pack(">HH", marker, len(data) + 2) + data for marker, data in segments.items())
    body = b"".join(struct.pack(">HHHI", 0xFF90, 10, 0, size).ljust(size, b"\0") for size in parts)
    return b"\xff\x4f" + header + body + b"\xff\xd9"


def write_sample(folder, packager, odd=None):
    """Write 24 frames with stereo sound. `odd` replaces frame 7."""
    frames = [codestream(packager)] * 24
    frames[6] = odd or frames[6]
    packager.write(folder, frames, sounds=[hiss(0, 48_000, 2)])
    return folder


def only(folder, prefix):
    (path,) = folder.glob(f"{prefix}*")
    return path


def rewrite(path, data):
    """Replace a file, and update its hash and size wherever they are listed, as a faulty program would."""
    before, after = (
        (base64.b64encode(hashlib.sha1(one).digest()), b">%d<" % len(one))
        for one in (path.read_bytes(), data)
    )
    path.write_bytes(data)
    for listing in (only(path.parent, prefix) for prefix in ("CPL", "PKL", "ASSETMAP")):
        old = listing.read_bytes()
        new = old.replace(before[0], after[0]).replace(before[1], after[1])
        if new != old:
            rewrite(listing, new)


def substitute(folder, prefix, pattern, replacement):
    """Rewrite the first match of a pattern in the file whose name starts with `prefix`."""
    path = only(folder, prefix)
    data, count = re.subn(pattern, replacement, path.read_bytes(), count=1, flags=re.DOTALL)
    assert count == 1, f"{path.name} has no {pattern}"
    rewrite(path, data)
