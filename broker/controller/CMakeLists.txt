module(controller USES metadata env wire base)
