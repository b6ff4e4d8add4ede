module(security USES metadata config wire base)
