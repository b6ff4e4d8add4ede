module(topic_settings FOLDERS topic USES base)
module(config USES topic_settings env providers regex sasl wire base)
