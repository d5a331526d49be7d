"""Tells from a file's metadata whether it has been written to, even if its size and date were restored."""

from __future__ import annotations

import ctypes
import sys
from pathlib import Path


def file_version(path: Path) -> tuple[int, ...]:
    """Values of which one changes whenever a file is written or replaced. They may also change otherwise.

    On FAT and exFAT, which store no change time, a program can restore all of them.

    Raises:
        OSError: the file is missing.
    """
    stat = path.stat()
    version: tuple[int, ...] = stat.st_size, stat.st_mtime_ns, stat.st_ino, stat.st_ctime_ns
    if sys.platform == "win32":  # there, `st_ctime_ns` is the time of creation
        version += (_read_change_time(path),)
    return version


if sys.platform == "win32":
    from ctypes import wintypes

    _READ_ATTRIBUTES = 0x80
    _SHARE_ALL = 7
    _OPEN_EXISTING = 3
    _BACKUP_SEMANTICS = 0x02000000
    """Allows opening a folder."""
    _FILE_BASIC_INFO = 0

    class _BasicInfo(ctypes.Structure):
        """https://learn.microsoft.com/windows/win32/api/winbase/ns-winbase-file_basic_info"""

        _fields_ = (
            ("created", ctypes.c_int64),
            ("accessed", ctypes.c_int64),
            ("written", ctypes.c_int64),
            ("changed", ctypes.c_int64),
            ("attributes", wintypes.DWORD),
        )

    _kernel32 = ctypes.WinDLL("kernel32", use_last_error=True)
    _kernel32.CreateFileW.restype = wintypes.HANDLE

    def _read_change_time(path: Path) -> int:
        """The change time of a file, which `os.stat` doesn't report; 0 for a device, which has none."""
        arguments = _READ_ATTRIBUTES, _SHARE_ALL, None, _OPEN_EXISTING, _BACKUP_SEMANTICS, None
        handle = wintypes.HANDLE(_kernel32.CreateFileW(str(path), *arguments))
        if handle.value == wintypes.HANDLE(-1).value:
            raise ctypes.WinError(ctypes.get_last_error())
        info = _BasicInfo()
        size = ctypes.sizeof(info)
        _kernel32.GetFileInformationByHandleEx(handle, _FILE_BASIC_INFO, ctypes.byref(info), size)
        _kernel32.CloseHandle(handle)
        return int(info.changed)
