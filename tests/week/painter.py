"""Renders a frame whose pixels spell five bytes: a row of black and white squares for each, which survives video encoding.

They are the scene's version, the frame, the take, and the version and take of the plate that a comp reads. The take is the
number of the step in which the frame is rendered, so a frame that is rendered again looks different.

Arguments: CONDITIONS SCENE FRAME OUTPUT [hang]. CONDITIONS holds the take and the frames that fail. SCENE holds the version and,
for a comp, the path of its plate, or that of an asset whose version counts sixteen times. This runs once for each frame, so it imports little.
"""

import sys
import time
import zlib

SQUARE = 8
WIDTH, HEIGHT = 8 * SQUARE, 5 * SQUARE


def png_of(values):
    rows = (b"\0" + bytes(255 * (value >> x // SQUARE & 1) for x in range(WIDTH)) for value in values)
    header = WIDTH.to_bytes(4) + HEIGHT.to_bytes(4) + bytes((8, 0, 0, 0, 0))
    chunks = (b"IHDR" + header, b"IDAT" + zlib.compress(b"".join(row * SQUARE for row in rows)), b"IEND")
    return b"\x89PNG\r\n\x1a\n" + b"".join(
        (len(chunk) - 4).to_bytes(4) + chunk + zlib.crc32(chunk).to_bytes(4) for chunk in chunks
    )


def values_in(rows):
    """Read the five bytes from rows of grey levels."""
    middles = range(SQUARE // 2, WIDTH, SQUARE)
    return tuple(
        sum(int(row[x] > 127) << bit for bit, x in enumerate(middles)) for row in rows[SQUARE // 2 :: SQUARE]
    )


def values_in_png(data):
    pixels = zlib.decompressobj().decompress(data.partition(b"IDAT")[2])
    return values_in([pixels[start + 1 : start + 1 + WIDTH] for start in range(0, len(pixels), WIDTH + 1)])


def _read(path):
    with open(path, "rb") as file:
        return file.read()


def main(conditions, scene, frame, output, hangs=""):
    take, *failing = map(int, _read(conditions).split())
    if int(frame) in failing:
        time.sleep(600 if hangs else 0)
        sys.exit("this frame is broken for now")
    version, *plate = _read(scene).decode().split()
    if plate and plate[0].endswith(".txt"):
        version, plate = int(version) + 16 * int(_read(f"{scene.rpartition('/')[0]}/{plate[0]}")), []
    below = values_in_png(_read(f"{scene.rpartition('/')[0]}/{plate[0]}")) if plate else (0, 0, 0)
    with open(output, "wb") as file:
        file.write(png_of((int(version), int(frame), take, below[0], below[2])))


if __name__ == "__main__":
    main(*sys.argv[1:])
