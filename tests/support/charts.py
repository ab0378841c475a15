"""One colour chart, stored as other programs store pictures. The colour science here is independent of the product's."""

import struct

import numpy as np
import OpenImageIO

SIZE = (64, 32)
PATCHES = np.array(
    [
        [(0.7, 0.2, 0.2), (0.2, 0.6, 0.3), (0.2, 0.3, 0.7), (0.8, 0.6, 0.5)],
        [(0.5, 0.5, 0.5), (0.1, 0.1, 0.1), (1, 1, 1), (0, 0, 0)],
    ]
)
CHART = PATCHES.repeat(16, axis=0).repeat(16, axis=1)
LIGHT = np.where(CHART <= 0.04045, CHART / 12.92, ((CHART + 0.055) / 1.055) ** 2.4)

D65 = (0.3127, 0.329)
REC709 = (0.64, 0.33, 0.3, 0.6, 0.15, 0.06, *D65)
REC2020 = (0.708, 0.292, 0.17, 0.797, 0.131, 0.046, *D65)
P3 = (0.68, 0.32, 0.265, 0.69, 0.15, 0.06, *D65)
ADOBE = (0.64, 0.33, 0.21, 0.71, 0.15, 0.06, *D65)
AP0 = (0.7347, 0.2653, 0.0, 1.0, 0.0001, -0.077, 0.32168, 0.33767)
AP1 = (0.713, 0.293, 0.165, 0.83, 0.128, 0.044, 0.32168, 0.33767)

STORED = {
    1: lambda a: a,
    2: np.fliplr,
    3: lambda a: np.rot90(a, 2),
    4: np.flipud,
    5: lambda a: a.swapaxes(0, 1),
    6: np.rot90,
    7: lambda a: np.rot90(a, 2).swapaxes(0, 1),
    8: lambda a: np.rot90(a, -1),
}
"""How a camera stores an upright picture, for each orientation of Exif."""


def error(pixels, expected=PATCHES):
    """The largest error of a patch, on a scale of 255. Medians leave out the ringing of codecs at the edges."""
    height, width = pixels.shape[:2]
    patches = np.median(pixels[..., :3].reshape(2, height // 2, 4, width // 4, 3), axis=(1, 3))
    return np.abs(patches / np.iinfo(pixels.dtype).max - expected).max() * 255


def srgb(light):
    return np.where(light <= 0.0031308, light * 12.92, 1.055 * np.abs(light) ** (1 / 2.4) - 0.055)


def cineon(light):
    return (685 + 300 * np.log10(light * 0.9892 + 0.0108)) / 1023


def _to_xyz(points, white):
    xyz = np.array([(x / y, 1, (1 - x - y) / y) for x, y in np.reshape([*points, *white], (5, 2))]).T
    cones = np.array([(0.8951, 0.2664, -0.1614), (-0.7502, 1.7135, 0.0367), (0.0389, -0.0685, 1.0296)])
    adapted = np.linalg.inv(cones) @ np.diag(cones @ xyz[:, 4] / (cones @ xyz[:, 3])) @ cones
    return adapted @ (xyz[:, :3] * np.linalg.solve(xyz[:, :3], xyz[:, 3]))


def light_in(points, light=LIGHT):
    return (light @ (np.linalg.inv(_to_xyz(points, D65)) @ _to_xyz(REC709, D65)).T).clip(0)


def with_alpha(pixels, alpha):
    return np.dstack([pixels, np.full(pixels.shape[:2], alpha)])


def icc_profile(points, gamma):
    """A display profile. Without `points` it is for grey."""

    def number(values):
        return b"XYZ \0\0\0\0" + struct.pack(">3i", *(round(one * 65536) for one in values))

    white, curve = number((0.9642, 1, 0.8249)), b"curv" + struct.pack(">IIHH", 0, 1, round(gamma * 256), 0)
    tags = {b"desc": b"desc" + struct.pack(">II", 0, 5) + b"Wide\0" + bytes(79), b"wtpt": white}
    if points:
        for letter, column in zip((b"r", b"g", b"b"), _to_xyz(points, (0.3457, 0.3585)).T, strict=True):
            tags |= {letter + b"XYZ": number(column), letter + b"TRC": curve}
    else:
        tags[b"kTRC"] = curve
    table, body, start = b"", b"", 132 + 12 * len(tags)
    for name, data in tags.items():
        table, body = table + name + struct.pack(">II", start + len(body), len(data)), body + data
    head = struct.pack(">III", start + len(body), 0, 0x02100000) + b"mntr" + (b"RGB " if points else b"GRAY")
    head += b"XYZ " + bytes(12) + b"acsp" + bytes(28) + white[8:]
    return head.ljust(128, b"\0") + struct.pack(">I", len(tags)) + table + body


def _spec(pixels, kind, names, tags):
    spec = OpenImageIO.ImageSpec(pixels.shape[1], pixels.shape[0], pixels.shape[2], kind)
    if names:
        spec.channelnames = names
    for name, value in tags.items():
        if isinstance(value, bytes):
            spec.attribute(name, f"uint8[{len(value)}]", np.frombuffer(value, np.uint8))
        else:
            spec.attribute(name, *(value if isinstance(value, tuple) else (value,)))
    return spec


def write_image(path, pixels=CHART, kind="uint16", tags=None, names=None):
    """`pixels` may be a dict of the parts of an EXR."""
    path.parent.mkdir(exist_ok=True)
    file = OpenImageIO.ImageOutput.create(str(path))
    if isinstance(pixels, dict):
        specs = [_spec(part, "half", names, {"name": name}) for name, part in pixels.items()]
        assert file.open(str(path), specs)
        for index, part in enumerate(pixels.values()):
            assert not index or file.open(str(path), specs[index], "AppendSubimage")
            assert file.write_image(np.ascontiguousarray(part, np.float32))
    else:
        assert file.open(str(path), _spec(pixels, kind, names, tags or {})), file.geterror()
        assert file.write_image(np.ascontiguousarray(pixels, np.float32))
    file.close()
    return path


def write_luminance_chroma_exr(path):
    """OpenImageIO cannot write the channels Y, RY and BY, of which the last two have half the resolution."""

    def attribute(name, kind, data):
        return f"{name}\0{kind}\0".encode() + struct.pack("<i", len(data)) + data

    luminance = LIGHT @ (0.2126, 0.7152, 0.0722)
    blue, red = (LIGHT[..., channel] / np.maximum(luminance, 1e-9) - (luminance > 0) for channel in (2, 0))
    steps = {"BY": 2, "RY": 2, "Y": 1}
    channels = b"".join(
        f"{name}\0".encode() + struct.pack("<4i", 1, 0, step, step) for name, step in steps.items()
    )
    window = struct.pack("<4i", 0, 0, SIZE[0] - 1, SIZE[1] - 1)
    header = struct.pack("<2i", 20000630, 2) + attribute("channels", "chlist", channels + b"\0")
    header += attribute("compression", "compression", b"\0") + attribute("lineOrder", "lineOrder", b"\0")
    header += attribute("dataWindow", "box2i", window) + attribute("displayWindow", "box2i", window)
    header += attribute("screenWindowCenter", "v2f", bytes(8))
    for name in ("pixelAspectRatio", "screenWindowWidth"):
        header += attribute(name, "float", struct.pack("<f", 1))
    offsets, body = b"", b""
    for y in range(SIZE[1]):
        row = np.concatenate([*(() if y % 2 else (blue[y, ::2], red[y, ::2])), luminance[y]]).astype("<f2")
        offsets += struct.pack("<Q", len(header) + 1 + 8 * SIZE[1] + len(body))
        body += struct.pack("<2i", y, row.nbytes) + row.tobytes()
    path.write_bytes(header + b"\0" + offsets + body)
    return path


def write_cineon(path, codes, label=b""):
    """OpenImageIO cannot write this format either."""
    header, (width, height) = bytearray(2048), SIZE
    struct.pack_into(">5I8s", header, 0, 0x802A5FD7, 2048, 1024, 1024, 0, b"")
    struct.pack_into(">I4s", header, 20, 2048 + 4 * width * height, b"V4.5")
    header[193] = 3
    for channel in range(3):
        struct.pack_into(
            ">4B2I4f", header, 196 + 28 * channel, 0, channel + 1, 10, 0, width, height, 0, 0, 1023, 2.048
        )
    header[452 : 452 + len(label)], header[681] = label, 5
    red, green, blue = np.moveaxis(np.round(codes * 1023).astype(np.uint32), -1, 0)
    path.write_bytes(header + (red << 22 | green << 12 | blue << 2).astype(">u4").tobytes())
    return path
