"""Calls a kernel's machine code through ctypes, in Numba's calling convention.

That is `int32 status = function(result*, exception**, arguments…)`, where an array is passed as its fields.
"""

from __future__ import annotations

import builtins
import ctypes
from ast import literal_eval
from collections.abc import Sequence
from functools import cache
from types import SimpleNamespace
from typing import Any, NamedTuple

import numpy as np

Kind = tuple[Any, ...]
"""The type of a value: ("array", dtype, dimensions, layout, is writable), ("number", dtype), ("tuple", kind…)
or ("none",). The dtype is NumPy's code, and the layout is "C" if the array is contiguous, or else "A"."""
Signature = str | tuple[Kind, ...]
"""The types of a function's arguments. A string has Numba's notation."""
_SUCCESS = (0, -2)
"""The statuses of a function that has returned a value, and of one that has returned None."""


def kind_of(value: Any) -> Kind:
    """The type of a kernel's argument, which is an array or a number. A float counts as float32."""
    if isinstance(value, np.ndarray):
        flags = value.flags
        return "array", value.dtype.str, value.ndim, "C" if flags.c_contiguous else "A", flags.writeable
    return _kind_of_number(value.__class__)


class ObjectCode(NamedTuple):
    """A compiled function, as the cache stores it."""

    content: bytes
    symbol: str
    imports: tuple[str, ...]
    """The external symbols that it uses."""
    parameters: tuple[Kind, ...]
    result: Kind

    def to_bytes(self) -> bytes:
        return f"{self[1:]!r}\n".encode() + self.content

    @classmethod
    def from_bytes(cls, entry: bytes) -> ObjectCode:
        header, _, content = entry.partition(b"\n")
        return cls(content, *literal_eval(header.decode()))


class NativeFunction:
    """A compiled function. A call releases the GIL, and doesn't check the types of its arguments."""

    def __init__(self, code: ObjectCode) -> None:
        from scenivid.jit import machine_code

        self.address = machine_code.load_object(code.content, code.symbol, code.imports)
        self.result = code.result
        self._runtime = machine_code.memory_runtime()
        self._result_type = c_type(code.result) * 1
        self._function = ctypes.CFUNCTYPE(ctypes.c_int32, *c_parameters(code.parameters))(self.address)

    def __call__(self, *arguments: Any) -> Any:
        result = self._result_type()
        exception = (ctypes.POINTER(_Exception) * 1)()
        values: list[Any] = [result, exception]
        for one in arguments:
            if isinstance(one, np.ndarray):
                values += None, None, one.size, one.itemsize, one.ctypes.data, *one.shape, *one.strides
            else:
                values.append(one)
        if self._function(*values) not in _SUCCESS:
            raise exception[0].contents.restore() if exception[0] else RuntimeError("a kernel has failed")
        return self._to_python(result[0], self.result, arguments)

    def _to_python(self, value: Any, kind: Kind, arguments: Sequence[Any]) -> Any:
        match kind:
            case "array", dtype, _, _, is_writable:
                interface = {
                    "version": 3,
                    "typestr": dtype,
                    "data": (value.data, not is_writable),
                    "shape": tuple(value.shape),
                    "strides": tuple(value.strides),
                }
                # `_MemInfo` takes over the result's reference. An array without one is a view of an argument.
                owner = self._runtime._MemInfo(value.allocation) if value.allocation else arguments
                return np.asarray(SimpleNamespace(__array_interface__=interface, owner=owner))
            case "tuple", *items:
                return tuple(
                    self._to_python(getattr(value, str(index)), item, arguments)
                    for index, item in enumerate(items)
                )
        return None if kind == ("none",) else value


@cache
def c_type(kind: Kind) -> Any:
    """The ctypes type that has the memory layout of a value."""
    fields: dict[str, Any]
    match kind:
        case "array", _, dimensions, _, _:
            fields = {
                "allocation": ctypes.c_void_p,
                "parent": ctypes.c_void_p,
                "size": ctypes.c_ssize_t,
                "itemsize": ctypes.c_ssize_t,
                "data": ctypes.c_void_p,
                "shape": ctypes.c_ssize_t * dimensions,
                "strides": ctypes.c_ssize_t * dimensions,
            }
        case "tuple", *items:
            fields = {str(index): c_type(item) for index, item in enumerate(items)}
        case "number", dtype:
            return np.ctypeslib.as_ctypes_type(dtype)
        case _:
            return ctypes.c_void_p
    return type("Fields", (ctypes.Structure,), {"_fields_": list(fields.items())})


def c_parameters(kinds: Sequence[Kind]) -> list[Any]:
    """The ctypes types of all parameters of a function that takes these values."""
    return [ctypes.c_void_p, ctypes.c_void_p, *_flatten(c_type(("tuple", *kinds)))]


def _flatten(layout: Any) -> list[Any]:
    if hasattr(layout, "_fields_"):
        return [one for _, field in layout._fields_ for one in _flatten(field)]
    return [layout._type_] * layout._length_ if hasattr(layout, "_length_") else [layout]


@cache
def _kind_of_number(number: type) -> Kind:
    if not issubclass(number, int | float | np.integer | np.float32 | np.bool_):
        raise TypeError(f"a kernel takes arrays and numbers, not {number.__name__}")
    plain = np.float32 if issubclass(number, float) else np.intp if number is int else number
    return "number", np.dtype(plain).str


class _Exception(ctypes.Structure):
    """The start of Numba's record of an exception."""

    _fields_ = (("pickled", ctypes.c_void_p), ("length", ctypes.c_int32))

    def restore(self) -> Any:
        """Build it from the strings in the pickle: its module, its class, a message and its place."""
        from pickletools import genops

        operations = genops(ctypes.string_at(self.pickled, self.length))
        _, name, *details = (operand for _, operand, _ in operations if isinstance(operand, str))
        return getattr(builtins, name, RuntimeError)(", ".join(details))
