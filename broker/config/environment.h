/* Reads settings from environment variables, by the conventions of the apache/kafka container image
 * (KIP-975). Bitnami's prefix KAFKA_CFG_ is accepted too.
 * Source: the image's `configure` script, and KafkaDockerWrapper in Apache Kafka 4.4.0. */
#pragma once

#include "common/base/prelude.h"

struct config_loader;

/* Returns the value of an environment variable, or NULL. */
const char *loader_getenv(const struct config_loader *loader, const char *name);
const char *loader_find_variable(void *loader, const char *name); /* the same, as a callback */
void loader_add_environment(struct config_loader *loader);
/* Returns the JVM options that Kafka would get from the environment, separated by spaces. */
char *loader_java_options(struct config_loader *loader);
