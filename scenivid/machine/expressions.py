"""Compiles traced float32 arithmetic into one vectorized loop; `imaging.pointwise` is its front end.

A `Program` records what is computed from its `Term`s. It becomes a kernel with explicit vectors, because
Numba would compile such long formulas slowly, and may not vectorize a loop over many arrays.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cache
from typing import Any

from scenivid.machine.kernels import generated_kernel

LANES = 8
"""Values in a vector, and the least length of an array."""
_Instruction = tuple[Any, ...]
"""An operation, followed by the numbers of the instructions that compute its operands, or by a literal."""


def _operator(operation: str, reflected: bool = False) -> Callable[[Term, Term | float], Term]:
    def apply(term: Term, other: Term | float) -> Term:
        operands = (other, term) if reflected else (term, other)
        return term.program.apply(operation, *operands)

    return apply


@dataclass(frozen=True)
class Term:
    """A value of a `Program`."""

    program: Program
    number: int

    __add__ = __radd__ = _operator("fadd")
    __mul__ = __rmul__ = _operator("fmul")
    __sub__ = _operator("fsub")
    __rsub__ = _operator("fsub", reflected=True)
    __rtruediv__ = _operator("fdiv", reflected=True)

    def __truediv__(self, other: Term | float) -> Term:
        return self.program.apply("fdiv", self, other) if isinstance(other, Term) else self * (1 / other)

    def __neg__(self) -> Term:
        return 0 - self

    def __abs__(self) -> Term:
        return self.program.apply("fabs", self)

    def __bool__(self) -> bool:
        raise TypeError("a traced formula can't branch on a value")


class Program:
    """A sequence of instructions without branches. Equal instructions are recorded once."""

    def __init__(self) -> None:
        self._numbers: dict[_Instruction, int] = {}

    def argument(self, slot: int, is_array: bool) -> Term:
        """The values of the array, or the single number, whose address is at `slot`."""
        return self._record("array" if is_array else "number", slot)

    def apply(self, operation: str, *operands: Term | float) -> Term:
        """Record fadd, fsub, fmul, fdiv, fabs, sqrt, or select: c if a < b else d, for operands a to d."""
        terms = (one if isinstance(one, Term) else self._record("literal", float(one)) for one in operands)
        return self._record(operation, *(term.number for term in terms))

    def compile(self, results: Sequence[Term], first_slot: int) -> Callable[..., None]:
        """Return a kernel that takes an array of addresses, and the length of the arrays at them.

        The results are written to the addresses from `first_slot` on, which must not overlap the arguments.
        """
        instructions = tuple(self._numbers)
        stores = tuple((slot, result.number) for slot, result in enumerate(results, first_slot))
        return generated_kernel(_emit_loop, instructions, stores)

    def _record(self, *instruction: Any) -> Term:
        return Term(self, self._numbers.setdefault(instruction, len(self._numbers)))


def _emit_loop(
    ir: Any,
    cgutils: Any,
    builder: Any,
    addresses: Any,
    length: Any,
    instructions: Sequence[_Instruction],
    stores: Sequence[tuple[int, int]],
) -> None:
    vector = ir.VectorType(ir.FloatType(), LANES)
    lane = ir.IntType(32)
    flags = ("contract", "nsz")

    def pointer(slot: int) -> Any:
        address = builder.load(builder.gep(addresses, [lane(slot)]))
        return builder.inttoptr(address, ir.FloatType().as_pointer())

    def vector_at(slot: int) -> Any:
        return builder.bitcast(builder.gep(pointer(slot), [offset]), vector.as_pointer())

    @cache
    def emit(number: int) -> Any:
        operation, *operands = instructions[number]
        if operation == "literal":
            return vector(operands * LANES)
        if operation == "array":
            return builder.load(vector_at(*operands), align=4)
        if operation == "number":
            first = builder.insert_element(vector(None), builder.load(pointer(*operands)), lane(0))
            return builder.shuffle_vector(first, first, ir.VectorType(lane, LANES)(None))
        values = [emit(operand) for operand in operands]
        if operation == "select":
            return builder.select(builder.fcmp_ordered("<", *values[:2]), *values[2:])
        if operation in ("fabs", "sqrt"):
            prototype = ir.FunctionType(vector, [vector])
            name = f"llvm.{operation}.v{LANES}f32"
            return builder.call(cgutils.get_or_insert_function(builder.module, prototype, name), values)
        return getattr(builder, operation)(*values, flags=flags)

    last = builder.sub(length, length.type(LANES))
    with cgutils.for_range_slice(builder, length.type(0), length, length.type(LANES)) as (index, _):
        offset = builder.select(builder.icmp_signed("<", index, last), index, last)  # the last two overlap
        for slot, value in [(slot, emit(number)) for slot, number in stores]:
            builder.store(value, vector_at(slot), align=4)
