"""A simulated CUDA device. This is not a GPU: all arithmetic runs on the CPU, at once and in order.

It fails where a real device would fail, block or race:

- An operation mixes devices, in a forward or a backward pass.
- A stream or the host reads a buffer before the event that follows its last write.
- A buffer is freed while a second stream uses it without `record_stream`.
- An asynchronous copy uses memory that isn't pinned.
- The live bytes of all streams exceed the capacity.
- An operation exceeds a known limit of cuDNN, of a CUDA kernel or of half precision (`limits.py`).

It says nothing about the results or the speed of CUDA's kernels, their workspaces, or fragmentation.
"""

from simulated_cuda.device import SimulatedCuda
from simulated_cuda.streams import DeviceError, Stream

__all__ = ["DeviceError", "SimulatedCuda", "Stream"]
