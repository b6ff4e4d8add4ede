module(api USES coordinator replica quorum log security metadata config env wire base)
