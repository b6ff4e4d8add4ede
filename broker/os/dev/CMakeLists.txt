module(dev USES server metadata base)
