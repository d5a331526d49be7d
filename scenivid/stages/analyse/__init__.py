"""Analysis: scene cuts, black bars, optical flow, and which frames the model runs on."""
