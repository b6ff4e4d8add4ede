module(api USES coordinator replica quorum log metadata config env wire base)
