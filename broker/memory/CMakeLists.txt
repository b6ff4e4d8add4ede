module(memory USES env base)
