/* Watches for running nodes of the previous release, 0.13.0. While there is one, this broker
 * answers acks=1 as that release does (replica/leader/early_response.c). */
#pragma once

struct broker;

/* Call this when the replicas have been updated to broker->image. */
void previous_release_update(struct broker *broker);
