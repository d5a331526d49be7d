"""The journal and stage states that a run saves as it goes, so that it can be resumed."""
