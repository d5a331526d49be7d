"""`scenivid deflicker`: runs in which frames that another program has stylized replace the model."""
