"""What a run stores in order to resume: the work folder, its journal, fingerprints and stage states."""
