module(secrets USES base)
