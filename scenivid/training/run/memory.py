"""Predicts the peak memory of a training step by running it on fake tensors, which have shapes but no data.

A convolution on the CPU allocates temporary buffers. oneDNN works on blocks of channels, so the input and the
weights are copied into that layout, and the result is copied back. If the input or the weights are
channels-last, all tensors are converted to channels-last, and only the weights are copied again.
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
"""Batch size from which torch uses oneDNN for 1×1 convolutions even with one thread."""


def _forward_peak(args: tuple[Any, ...], output: Tensor) -> int:
    image, weights, _, stride, _, _, transposed = args[:7]
    if _bypasses_onednn(image, weights, stride):
        return _bytes(output)
    if _any_channels_last(image, weights):
        copies = _channels_last_copy_bytes(image) + _channels_last_copy_bytes(weights) + _bytes(weights)
        return _bytes(output) + max(copies, _bytes(output) if transposed else 0)
    reorder = _reorder_bytes(output, 3 if transposed else 2)
    return max(_bytes(image) + _bytes(weights) + _bytes(output), reorder)


def _backward_peak(args: tuple[Any, ...], output: tuple[Tensor | None, ...]) -> int:
    output_grad, image, weights, _, stride = args[:5]
    image_grad, weight_grad = output[:2]
    gradients = _bytes(image_grad) + _bytes(weight_grad)
    if _bypasses_onednn(image, weights, stride):
        return gradients
    trainable = weight_grad is not None
    if _any_channels_last(image, weights):
        copies = _channels_last_copy_bytes(output_grad) + _channels_last_copy_bytes(weights) + _bytes(weights)
        return (
            gradients + copies + (_channels_last_copy_bytes(image) + _bytes(weight_grad) if trainable else 0)
        )
    image_pass = max(_bytes(output_grad) + _bytes(weights) + _bytes(image_grad), _reorder_bytes(image_grad))
    sums = 2 * _bytes(weight_grad) if _is_16_bit(weights) else _bytes(weight_grad)  # they are in float32
    weight_pass = gradients + _bytes(output_grad) + _bytes(image) + sums if trainable else 0
    return max(image_pass, weight_pass)


CONVOLUTION_PEAKS: Mapping[object, Callable[[Any, Any], int]] = {
    torch.ops.aten.convolution.default: _forward_peak,
    torch.ops.aten.convolution_backward.default: _backward_peak,
}
"""For each operation, a function from its arguments and output to its peak bytes, including the output."""


def _reorder_bytes(result: Tensor | None, copies: int = 2) -> int:
    """Bytes of a result in both oneDNN's and torch's layout. 16-bit results need a third copy for a cast."""
    return 0 if result is None else _bytes(result) * (3 if _is_16_bit(result) else copies)


def _bypasses_onednn(image: Tensor, weights: Tensor, stride: list[int]) -> bool:
    """Whether torch uses a plain matrix product: a 1×1 kernel, a small batch, one thread and float32."""
    eligible = torch.get_num_threads() == 1 and len(image) < _ONEDNN_MIN_BATCH and not _is_16_bit(image)
    return eligible and weights.shape[2:].numel() == 1 and max(stride) == 1


def _any_channels_last(image: Tensor, weights: Tensor) -> bool:
    return not _channels_last_copy_bytes(image) or not _channels_last_copy_bytes(weights)


def _channels_last_copy_bytes(tensor: Tensor) -> int:
    """Bytes needed for a channels-last copy. A tensor contiguous in both formats counts as channels-first."""
    last = tensor.ndim == 4 and tensor.is_contiguous(memory_format=torch.channels_last)
    return 0 if last and not tensor.is_contiguous() else _bytes(tensor)


def _is_16_bit(tensor: Tensor) -> bool:
    return tensor.element_size() == 2


def _bytes(tensor: Tensor | None) -> int:
    return 0 if tensor is None else tensor.numel() * tensor.element_size()


def peak_bytes(run: Callable[[], object], device: torch.device) -> int:
    """Call `run` with fake tensors, and return the maximum number of bytes that are allocated at once.

    `run` must create all its tensors on the CPU, including networks and optimisers. Reading a computed value,
    as in `float(tensor)`, gives 0.

    Args:
        device: the training device. Temporary buffers of CPU convolutions are counted; the workspaces of GPU
            kernels and the allocator's overhead are not.
    """
    by_onednn = device.type == "cpu" and torch.backends.mkldnn.is_available()  # type: ignore[no-untyped-call]
    with warnings.catch_warnings(), _FakeMode() as fake, _LiveBytes(fake, by_onednn) as tracker:
        warnings.filterwarnings("ignore", "Accessing the data pointer of FakeTensor")  # copy.deepcopy asks
        run()
        peak: int = tracker.peak
    return peak


def allocate_optimizer_state(*optimizers: torch.optim.Optimizer) -> None:
    """Allocate gradients and moments as a first step would, so that one simulated step reaches the peak."""
    for optimizer in optimizers:
        for group in optimizer.param_groups:
            for weight in group["params"]:
                weight.grad = torch.empty_like(weight)
        optimizer.step()


def format_estimate(parts: Mapping[str, nn.Module], peak: int) -> str:
    """Format the parameter count of each network and the peak memory of a step, `peak` bytes."""
    counts = {name: sum(p.numel() for p in part.parameters()) for name, part in parts.items()}
    lines = [f"{name}: {count:,} parameters" for name, count in counts.items()]
    return "\n".join([*lines, f"memory: about {peak / 1e9:.2f} GB at the peak of a step"])


class _FakeMode(FakeTensorMode):  # type: ignore[no-untyped-call]
    """A mode that `copy.deepcopy` shares instead of copying.

    Tensors refer to their mode. A copied mode would free its weak references twice, which corrupts the heap,
    and its tensors could not be combined with the others.
    """

    def __deepcopy__(self, memo: dict[int, Any]) -> _FakeMode:
        return self


class _ResultKind(Enum):
    """What an operation returns."""

    IN_PLACE = auto()
    """The argument that it modified."""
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
        return _ResultKind.IN_PLACE
    if function.is_view and [str(value.type) for value in returned] == ["Tensor"]:
        return _ResultKind.VIEW
    by_value = torch.Tag.data_dependent_output in tags or torch.Tag.dynamic_output_shape in tags
    return _ResultKind.OTHER if by_value or any(value.alias_info for value in returned) else _ResultKind.NEW


def _shape_key(value: Any) -> Any:
    """Reduce arguments to a hashable key of everything that the shape of a result depends on."""
    if isinstance(value, Tensor):
        return value.shape, value.stride(), value.dtype
    return tuple(map(_shape_key, value)) if isinstance(value, list | tuple) else (type(value), value)


class _LiveBytes(TorchDispatchMode):
    """Tracks the bytes of live storages and of the temporary buffers of CPU convolutions.

    Shape inference in torch is slow, and a step repeats most of its operations, so result shapes are cached.
    """

    def __init__(self, fake: _FakeMode, by_onednn: bool) -> None:
        super().__init__()  # type: ignore[no-untyped-call]
        self.peak = self._current = 0
        self._fake = fake
        self._storages: dict[int, int] = {}
        self._results: dict[Any, list[Any]] = {}
        self._peak_functions = CONVOLUTION_PEAKS if by_onednn else {}

    def __torch_dispatch__(
        self, function: Any, types: Any, args: Any = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        if function is _DEVICE:  # half of all calls
            return args[0].fake_device
        if function is _VALUE and args[0].constant is None:  # timm reads its drop-path rates, which are 0
            return 0.0
        kwargs, kind = kwargs or {}, _result_kind(function)
        operand: Any = kwargs["out"] if "out" in kwargs else args[0] if args else None
        if kind in (_ResultKind.IN_PLACE, _ResultKind.VIEW) and getattr(operand, "constant", self) is None:
            if kind is _ResultKind.IN_PLACE:
                return operand
            with in_kernel_invocation_manager(self._fake):
                view = function(*args, **kwargs)
            return FakeTensor(self._fake, view, operand.fake_device)
        output = (
            self._run_cached(function, args, kwargs) if kind is _ResultKind.NEW else function(*args, **kwargs)
        )
        if function in self._peak_functions:
            self.peak = max(self.peak, self._current + self._peak_functions[function](args, output))
        for leaf in tree_leaves(output):
            if isinstance(leaf, Tensor):
                self._count(leaf)
        return output

    def _run_cached(self, function: Any, args: Any, kwargs: dict[str, Any]) -> Any:
        """Run an operation, or create fake tensors with its cached result shapes."""
        key = function, _shape_key(args), _shape_key(tuple(kwargs.items()))
        if key not in self._results:
            output = function(*args, **kwargs)
            leaves = output if isinstance(output, tuple) else [output]
            if all(leaf is None or getattr(leaf, "constant", self) is None for leaf in leaves):
                self._results[key] = [
                    leaf if leaf is None else (*_shape_key(leaf), leaf.fake_device) for leaf in leaves
                ]
            return output
        tensors = [leaf if leaf is None else self._tensor(*leaf) for leaf in self._results[key]]
        return tensors[0] if len(function._schema.returns) == 1 else tuple(tensors)

    def _tensor(
        self, shape: torch.Size, stride: tuple[int, ...], dtype: torch.dtype, device: torch.device
    ) -> Tensor:
        with in_kernel_invocation_manager(self._fake):
            meta = torch.empty_strided(shape, stride, dtype=dtype, device="meta")
        return FakeTensor(self._fake, meta, device)

    def _count(self, tensor: Tensor) -> None:
        storage = tensor.untyped_storage()
        key = storage._cdata
        if key not in self._storages:
            self._storages[key] = storage.nbytes()
            self._current += storage.nbytes()
            self.peak = max(self.peak, self._current)
            weakref.finalize(storage, self._free, key)

    def _free(self, key: int) -> None:
        self._current -= self._storages.pop(key)
