"""`scenivid doctor`: checks of the installation, and the self-test of the GPU."""

from scenivid.cli.doctor.installation import Finding, run_checks

__all__ = ["Finding", "run_checks"]
