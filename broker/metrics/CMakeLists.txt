module(metrics USES metadata memory env acl wire base)
