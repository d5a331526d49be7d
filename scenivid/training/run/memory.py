"""Predicts the memory of a training step by running it on tensors without data.

A convolution of the CPU takes memory of its own while it runs. oneDNN works on blocks of channels, so input
and weights are copied into that order, and the result back. Where input or weights have their channels last,
all tensors are brought to that and only weights are copied on.
"""

from __future__ import annotations

import functools
import warnings
import weakref
from collections.abc import Callable, Mapping
from enum import Enum, auto
from typing import Any

import torch
from torch import Tensor, nn
from torch._subclasses.fake_tensor import FakeTensor, FakeTensorMode, in_kernel_invocation_manager
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils._pytree import tree_leaves

_DEVICE = torch.ops.prim.device.default
_VALUE = torch.ops.aten._local_scalar_dense.default
_ONEDNN_MIN_BATCH = 16
"""Batch size from which torch leaves 1×1 convolutions to oneDNN even in one thread."""


def _forward_peak(args: tuple[Any, ...], output: Tensor) -> int:
    image, weights, _, stride, _, _, transposed = args[:7]
    if _bypasses_onednn(image, weights, stride):
        return _bytes(output)
    if _any_channels_last(image, weights):
        copies = _channels_last_copy_bytes(image) + _channels_last_copy_bytes(weights) + _bytes(weights)
        return _bytes(output) + max(copies, _bytes(output) if transposed else 0)
    back = _reorder_bytes(output, 3 if transposed else 2)
    return max(_bytes(image) + _bytes(weights) + _bytes(output), back)


def _backward_peak(args: tuple[Any, ...], output: tuple[Tensor | None, ...]) -> int:
    above, image, weights, _, stride = args[:5]
    to_image, to_weights = output[:2]
    given = _bytes(to_image) + _bytes(to_weights)
    if _bypasses_onednn(image, weights, stride):
        return given
    learnt = to_weights is not None
    if _any_channels_last(image, weights):
        copies = _channels_last_copy_bytes(above) + _channels_last_copy_bytes(weights) + _bytes(weights)
        return given + copies + (_channels_last_copy_bytes(image) + _bytes(to_weights) if learnt else 0)
    first = max(_bytes(above) + _bytes(weights) + _bytes(to_image), _reorder_bytes(to_image))
    sums = 2 * _bytes(to_weights) if _is_16_bit(weights) else _bytes(to_weights)  # they are in float32
    second = given + _bytes(above) + _bytes(image) + sums if learnt else 0
    return max(first, second)


CONVOLUTION_PEAKS: Mapping[object, Callable[[Any, Any], int]] = {
    torch.ops.aten.convolution.default: _forward_peak,
    torch.ops.aten.convolution_backward.default: _backward_peak,
}
"""Functions of (the operation's arguments, its output) to bytes at its peak, the output included."""


def _reorder_bytes(result: Tensor | None, copies: int = 2) -> int:
    """A result in oneDNN's order, and beside it in torch's: twice where torch casts numbers of 16 bits."""
    return 0 if result is None else _bytes(result) * (3 if _is_16_bit(result) else copies)


def _bypasses_onednn(image: Tensor, weights: Tensor, stride: list[int]) -> bool:
    """Whether torch multiplies matrices in place: 1×1, few images, one thread, float32."""
    alone = torch.get_num_threads() == 1 and len(image) < _ONEDNN_MIN_BATCH and not _is_16_bit(image)
    return alone and weights.shape[2:].numel() == 1 and max(stride) == 1


def _any_channels_last(image: Tensor, weights: Tensor) -> bool:
    return not _channels_last_copy_bytes(image) or not _channels_last_copy_bytes(weights)


def _channels_last_copy_bytes(tensor: Tensor) -> int:
    """Bytes of a copy with channels last; a tensor that lies in both orders is taken for channels first."""
    last = tensor.ndim == 4 and tensor.is_contiguous(memory_format=torch.channels_last)
    return 0 if last and not tensor.is_contiguous() else _bytes(tensor)


def _is_16_bit(tensor: Tensor) -> bool:
    return tensor.element_size() == 2


def _bytes(tensor: Tensor | None) -> int:
    return 0 if tensor is None else tensor.numel() * tensor.element_size()


def peak_bytes(run: Callable[[], object], device: torch.device) -> int:
    """The most bytes of tensors alive at once while `run` runs, on tensors that have sizes but no data.

    `run` must make all its tensors itself, networks and optimisers included, on the CPU. A value that is
    computed is 0 where it asks for it (`float(tensor)`).

    Args:
        device: where the training is going to be. The copies that a convolution of the CPU makes are counted;
            workspaces of a GPU's kernels, and what an allocator wastes, are left out.
    """
    by_onednn = device.type == "cpu" and torch.backends.mkldnn.is_available()  # type: ignore[no-untyped-call]
    with warnings.catch_warnings(), _FakeMode() as fake, _LiveBytes(fake, by_onednn) as living:
        warnings.filterwarnings("ignore", "Accessing the data pointer of FakeTensor")  # copy.deepcopy asks
        run()
        peak: int = living.peak
    return peak


def allocate_optimizer_state(*optimizers: torch.optim.Optimizer) -> None:
    """Have what a first step leaves behind, gradients and moments, so that one step tells the peak."""
    for optimizer in optimizers:
        for group in optimizer.param_groups:
            for weight in group["params"]:
                weight.grad = torch.empty_like(weight)
        optimizer.step()


def format_estimate(parts: Mapping[str, nn.Module], peak: int) -> str:
    """Parameter counts, and the memory that a step needs at its peak."""
    counts = {name: sum(p.numel() for p in part.parameters()) for name, part in parts.items()}
    lines = [f"{name}: {count:,} parameters" for name, count in counts.items()]
    return "\n".join([*lines, f"memory: about {peak / 1e9:.2f} GB at the peak of a step"])


class _FakeMode(FakeTensorMode):  # type: ignore[no-untyped-call]
    """Tensors refer to their mode, so `copy.deepcopy` of one would copy it: its weak references, freed a
    second time, spoil the heap, and its tensors don't go with the others.
    """

    def __deepcopy__(self, memo: dict[int, Any]) -> _FakeMode:
        return self


class _ResultKind(Enum):
    """What an operation returns."""

    NOTHING = auto()
    """What it was given to change."""
    VIEW = auto()
    """A view of its first argument."""
    NEW = auto()
    """Tensors whose sizes follow from the arguments' sizes."""
    OTHER = auto()


@functools.cache
def _result_kind(function: Any) -> _ResultKind:
    returned, tags = function._schema.returns, function.tags
    if torch.Tag.inplace_view in tags or function._schema.name == "aten::_unsafe_view":
        return _ResultKind.OTHER
    written = [value.name for value in function._schema.arguments if value.is_write]
    if len(returned) == 1 and written in (["self"], ["out"]):
        return _ResultKind.NOTHING
    if function.is_view and [str(value.type) for value in returned] == ["Tensor"]:
        return _ResultKind.VIEW
    by_value = torch.Tag.data_dependent_output in tags or torch.Tag.dynamic_output_shape in tags
    return _ResultKind.OTHER if by_value or any(value.alias_info for value in returned) else _ResultKind.NEW


def _shape_key(value: Any) -> Any:
    """All that the sizes of a result depend on."""
    if isinstance(value, Tensor):
        return value.shape, value.stride(), value.dtype
    return tuple(map(_shape_key, value)) if isinstance(value, list | tuple) else (type(value), value)


class _LiveBytes(TorchDispatchMode):
    """Counts the bytes of storages that are made under it, until they are freed, and those that a
    convolution of the CPU makes for itself.

    Torch takes long to find the sizes of a result. A step repeats most of its operations, so they are kept.
    """

    def __init__(self, fake: _FakeMode, by_onednn: bool) -> None:
        super().__init__()  # type: ignore[no-untyped-call]
        self.peak = self._now = 0
        self._fake = fake
        self._storages: dict[int, int] = {}
        self._results: dict[Any, list[Any]] = {}
        self._inside = CONVOLUTION_PEAKS if by_onednn else {}

    def __torch_dispatch__(
        self, function: Any, types: Any, args: Any = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        if function is _DEVICE:  # half of all calls
            return args[0].fake_device
        if function is _VALUE and args[0].constant is None:  # timm asks for rates of its depth, which are 0
            return 0.0
        kwargs, makes = kwargs or {}, _result_kind(function)
        given: Any = kwargs["out"] if "out" in kwargs else args[0] if args else None
        if makes in (_ResultKind.NOTHING, _ResultKind.VIEW) and getattr(given, "constant", self) is None:
            if makes is _ResultKind.NOTHING:
                return given
            with in_kernel_invocation_manager(self._fake):
                seen = function(*args, **kwargs)
            return FakeTensor(self._fake, seen, given.fake_device)
        output = (
            self._known(function, args, kwargs) if makes is _ResultKind.NEW else function(*args, **kwargs)
        )
        if function in self._inside:
            self.peak = max(self.peak, self._now + self._inside[function](args, output))
        for leaf in tree_leaves(output):
            if isinstance(leaf, Tensor):
                self._count(leaf)
        return output

    def _known(self, function: Any, args: Any, kwargs: dict[str, Any]) -> Any:
        """Run an operation, or make tensors of the sizes that it gave before."""
        key = function, _shape_key(args), _shape_key(tuple(kwargs.items()))
        if key not in self._results:
            output = function(*args, **kwargs)
            leaves = output if isinstance(output, tuple) else [output]
            if all(leaf is None or getattr(leaf, "constant", self) is None for leaf in leaves):
                self._results[key] = [
                    leaf if leaf is None else (*_shape_key(leaf), leaf.fake_device) for leaf in leaves
                ]
            return output
        made = [leaf if leaf is None else self._tensor(*leaf) for leaf in self._results[key]]
        return made[0] if len(function._schema.returns) == 1 else tuple(made)

    def _tensor(
        self, shape: torch.Size, stride: tuple[int, ...], dtype: torch.dtype, device: torch.device
    ) -> Tensor:
        with in_kernel_invocation_manager(self._fake):
            hollow = torch.empty_strided(shape, stride, dtype=dtype, device="meta")
        return FakeTensor(self._fake, hollow, device)

    def _count(self, tensor: Tensor) -> None:
        storage = tensor.untyped_storage()
        key = storage._cdata
        if key not in self._storages:
            self._storages[key] = storage.nbytes()
            self._now += storage.nbytes()
            self.peak = max(self.peak, self._now)
            weakref.finalize(storage, self._free, key)

    def _free(self, key: int) -> None:
        self._now -= self._storages.pop(key)
