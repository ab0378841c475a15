"""The rules of the movie endpoints. tests/journeys/test_movies.py uses them on real nodes."""

import pytest

from mesh.server.routes.movies import requested_range


@pytest.mark.parametrize(
    ("header", "expected"),
    [
        ("bytes=0-", range(100)),
        ("bytes=10-19", range(10, 20)),
        ("bytes=90-500", range(90, 100)),
        ("bytes=-10", range(90, 100)),
        ("bytes=-500", range(100)),
        ("bytes=100-", range(0)),
        ("bytes=-0", range(0)),
        *(
            (ignored, None)
            for ignored in ("", "bytes=-", "bytes=5-4", "bytes=0-1,5-6", "bytes=" + "9" * 5000 + "-")
        ),
    ],
    ids=lambda value: str(value)[:20],
)
def test_a_range_header_selects_bytes(header, expected):
    assert requested_range(header, 100) == expected
