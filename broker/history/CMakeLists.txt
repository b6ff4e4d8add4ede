module(history USES log metadata env wire base)
