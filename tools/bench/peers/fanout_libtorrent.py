"""Runs one libtorrent peer for the benchmark in tools/bench/fanout.py. It starts when it reads a line, and
prints the time of day at which it has the file.

Every peer knows all addresses, as if from a tracker. Peer discovery and port mapping are off, and all other
settings are libtorrent's defaults. It continues to seed until its input ends.
"""

from __future__ import annotations

import sys
import time
from pathlib import Path

import libtorrent

PORT = 7500
_LOOK_SECONDS = 0.02


def main() -> None:
    folder, torrent, me, *others = sys.argv[1:]
    session = libtorrent.session(
        {
            "listen_interfaces": f"{me}:{PORT}",
            "enable_dht": False,
            "enable_lsd": False,
            "enable_upnp": False,
            "enable_natpmp": False,
        }
    )
    print("there", flush=True)
    sys.stdin.readline()
    wanted = libtorrent.add_torrent_params()
    wanted.ti = libtorrent.torrent_info(torrent)
    wanted.save_path = folder
    handle = session.add_torrent(wanted)
    for other in others:
        handle.connect_peer((other, PORT))
    while not handle.status().is_seeding:
        time.sleep(_LOOK_SECONDS)
    print(time.time(), flush=True)
    sys.stdin.read()


def make_torrent(file: Path, torrent: Path) -> None:
    files = libtorrent.file_storage()
    libtorrent.add_files(files, str(file))
    made = libtorrent.create_torrent(files)
    libtorrent.set_piece_hashes(made, str(file.parent))
    torrent.write_bytes(libtorrent.bencode(made.generate()))


if __name__ == "__main__":
    main()
