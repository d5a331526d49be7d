"""What `--resume` stores and checks: the work folder, its journal, fingerprints and stage states."""
