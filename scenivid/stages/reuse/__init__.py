"""`--quality standard` and `draft`: the model runs only on the tiles where the history no longer fits.

Deflickering gives a new stylized frame little weight wherever the optical flow is trusted. There, the warped
history alone is nearly the same result, and inference can wait. `selection` finds the tiles where it can't,
`tiles` packs them for the model, and `stages` blends them into the history.
"""
