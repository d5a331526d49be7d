"""Records the float32 arithmetic of a formula; `imaging.pointwise` is the front end.

A `Recording` lists what is computed from `Term`s. `vector_loop` compiles it.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple


class Instruction(NamedTuple):
    """One step of a program."""

    operation: str
    """literal, argument, fadd, fsub, fmul, fdiv, fabs, sqrt, log, exp, minimum, maximum, clip, lerp, or
    select: c if a < b else d, for the operands a to d."""
    operands: tuple[int, ...] = ()
    """The numbers of the instructions that compute them."""
    value: float = 0.0
    """Of a literal."""
    slot: int = 0
    """The position of an argument."""
    right: int = 0
    down: int = 0
    """Which neighbour of an argument's pixel is read, each −1..1. The border is repeated."""


def _operator(operation: str, reflected: bool = False) -> Callable[[Term, Term | float], Term]:
    def apply(term: Term, other: Term | float) -> Term:
        operands = (other, term) if reflected else (term, other)
        return term.program.apply(operation, *operands)

    return apply


class Term:
    """A value of a `Recording`."""

    def __init__(self, program: Recording, number: int) -> None:
        self.program = program
        self.number = number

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

    def neighbour(self, right: int, down: int) -> Term:
        """An argument's value at an adjacent pixel."""
        instruction = self.program.instructions[self.number]
        if instruction != Instruction("argument", slot=instruction.slot):
            raise TypeError("a traced formula can read only the neighbours of its arguments")
        return self.program.record(instruction._replace(right=right, down=down))


class Recording:
    """A sequence of instructions without branches. Equal instructions are recorded once."""

    def __init__(self) -> None:
        self._numbers: dict[Instruction, int] = {}

    @property
    def instructions(self) -> tuple[Instruction, ...]:
        return tuple(self._numbers)

    def argument(self, slot: int) -> Term:
        """The image or the number at that position."""
        return self.record(Instruction("argument", slot=slot))

    def apply(self, operation: str, *operands: Term | float) -> Term:
        """Record an `Instruction.operation` that has operands."""
        return self.record(Instruction(operation, tuple(self._term(one).number for one in operands)))

    def record(self, instruction: Instruction) -> Term:
        return Term(self, self._numbers.setdefault(instruction, len(self._numbers)))

    def _term(self, value: Term | float) -> Term:
        return value if isinstance(value, Term) else self.record(Instruction("literal", value=float(value)))
