"""The disk cache for compiled kernels: numba's cache, with a checksum on each file. A failed read or write is
never an error.

Corrupted machine code could render wrong pixels, or crash the renderer at every start. So a damaged file is
compiled again. If the cache cannot be written, the next process compiles too.
"""

from __future__ import annotations

import pickle
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

from blake3 import blake3
from numba.core.caching import FunctionCache, IndexDataCacheFile

_SUM = 32


class KernelCache(FunctionCache):
    """Raises RuntimeError if there is no usable cache folder."""

    def __init__(self, function: Callable[..., Any]) -> None:
        super().__init__(function)
        mine = self._cache_file
        self._cache_file = _CheckedFile(mine._cache_path, Path(mine._index_name).stem, mine._source_stamp)

    def load_overload(self, signature: Any, context: Any) -> Any:
        try:
            return super().load_overload(signature, context)
        except Exception:  # noqa: BLE001  # whatever unpickling makes of what is there
            return None

    def save_overload(self, signature: Any, compiled: Any) -> None:
        with suppress(OSError):
            super().save_overload(signature, compiled)


class _CheckedFile(IndexDataCacheFile):
    """A cache file that reports a miss if its checksum does not match."""

    def _dump(self, value: Any) -> bytes:
        data = super()._dump(value)
        return blake3(data).digest() + data

    def _load_index(self) -> dict[Any, str]:
        """Return the name of the data file for each signature and processor."""
        try:
            with Path(self._index_path).open("rb") as file:
                pickle.load(file)  # numba's version, which is in the name of our folder
                stamp, files = _checked(file.read())
        except Exception:  # noqa: BLE001  # as above
            return {}
        return files if stamp == self._source_stamp else {}

    def _load_data(self, name: str) -> Any:
        return _checked(Path(self._data_path(name)).read_bytes())


def _checked(data: bytes) -> Any:
    """Verify the checksum and unpickle the data. Raises ValueError if it is damaged."""
    if blake3(data[_SUM:]).digest() != data[:_SUM]:
        raise ValueError("a damaged kernel")
    return pickle.loads(data[_SUM:])
