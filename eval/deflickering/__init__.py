"""The comparison of deflickering methods: baselines, artificial flicker and a synthetic clip."""
