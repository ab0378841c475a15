"""Opening media files with the installed PyAV."""

import struct
import wave

from mesh.media.probing import open_media


def test_a_file_opens_although_its_tags_are_not_utf8(tmp_path):
    path = tmp_path / "mix.wav"
    with wave.open(str(path), "wb") as file:
        file.setparams((1, 2, 48_000, 0, "NONE", ""))
        file.writeframes(bytes(9600))
    title = "Küche\0".encode("cp1252")
    tags = b"LIST" + struct.pack("<I", 12 + len(title)) + b"INFOINAM" + struct.pack("<I", len(title)) + title
    body = path.read_bytes()[8:].replace(b"data", tags + b"data")
    path.write_bytes(b"RIFF" + struct.pack("<I", len(body)) + body)

    with open_media(path) as opened:
        assert opened.metadata["title"].endswith("che")
        assert sum(frame.samples for frame in opened.decode(audio=0)) == 4800
