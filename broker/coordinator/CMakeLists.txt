module(coordinator USES replica log metadata env wire base)
