module(metrics USES metadata base)
