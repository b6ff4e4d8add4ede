module(server USES client api coordinator replica controller quorum log security metadata config env wire base)
