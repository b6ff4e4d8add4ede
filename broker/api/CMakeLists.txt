module(api USES coordinator replica log metadata config env wire base)
