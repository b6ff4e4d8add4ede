module(server USES client api coordinator replica controller quorum log metadata config env wire base)
