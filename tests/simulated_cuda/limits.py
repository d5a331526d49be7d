"""What works on a CPU, but fails or loses precision in cuDNN or in PyTorch's CUDA kernels."""

from __future__ import annotations

from functools import cache

import torch

from simulated_cuda.streams import DeviceError

AMPERE = (8, 0)
"""The first compute capability with bf16. Earlier GPUs emulate it, without cuDNN."""
HALF = (torch.float16, torch.bfloat16)
PRODUCTS = ("conv", "mm", "bmm", "addmm", "baddbmm", "matmul", "linear")
"""Prefixes of the operations that cuDNN and cuBLAS run."""
_MAX_SAMPLER_BATCH = 2**16 - 1
"""Of cuDNN's grid sampler: pytorch/pytorch#88380."""
_MAX_ELEMENTS = 2**31 - 1
_INDEXED_IN_32_BITS = (
    "conv",
    "grid_sampler",
    "upsample",
    "_upsample",
    "pad",
    "reflection_pad",
    "replication_pad",
    "avg_pool",
    "max_pool",
)
_WITHOUT_HALF = (
    "linalg_cholesky",
    "linalg_eig",
    "linalg_inv",
    "linalg_lstsq",
    "linalg_qr",
    "linalg_solve",
    "linalg_svd",
    "_linalg_",
    "fft_",
    "_fft_",
    "cdist",
    "_cdist",
    "histc",
    "quantile",
)
_WITH_UINT16 = ("to", "_to_copy", "copy_", "clone", "contiguous", "cat", "empty", "new_empty")
"""PyTorch promises little more than copies for this type."""


def check_limits(name, args, inputs, outputs, capability):
    """Raise a DeviceError if the ATen operation `name` exceeds a limit."""
    dtypes = {tensor.dtype for tensor in inputs}
    if torch.uint16 in dtypes and not name.startswith(_WITH_UINT16):
        raise DeviceError(f"{name} is not implemented for uint16")
    if not _has_own_limits(name):
        return
    if name.startswith("grid_sampler") and not name.endswith("backward"):
        _check_sampler(*args)
    if name.startswith(_INDEXED_IN_32_BITS) and max(map(torch.numel, inputs + outputs)) > _MAX_ELEMENTS:
        raise DeviceError(f"{name} needs more than 32-bit indices")
    if name.startswith(_WITHOUT_HALF) and dtypes.intersection(HALF):
        raise DeviceError(f"{name} is not implemented for half precision")
    if name.startswith(PRODUCTS):
        if len(dtypes) > 1 or not inputs[0].is_floating_point():
            raise DeviceError(f"{name} needs floats of one type, and got {dtypes}")
        if torch.bfloat16 in dtypes and capability < AMPERE:
            raise DeviceError(f"{name} in bf16 is only emulated on this GPU")


@cache
def _has_own_limits(name):
    return name.startswith((*_INDEXED_IN_32_BITS, *_WITHOUT_HALF, *PRODUCTS))


def _check_sampler(image, grid, interpolation, padding, align_corners):
    uses_cudnn = image.dim() == 4 and interpolation == 0 and padding == 0 and align_corners
    if uses_cudnn and len(image) > _MAX_SAMPLER_BATCH:
        raise DeviceError(
            f"cuDNN error: CUDNN_STATUS_NOT_SUPPORTED (grid_sample with a batch of {len(image)})"
        )
    if grid.dtype in HALF:
        raise DeviceError("a grid in half precision can't address fractions of a pixel")
