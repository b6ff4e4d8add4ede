module(jvm USES base)
