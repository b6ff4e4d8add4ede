/* An encrypted description is "BBKE", a backup_envelope and a CRC-32C. The checksum tells damage
 * from a wrong key. */
#include "broker/backup/format/backup_envelope.h"

#include "broker/tier/format/encryption.h"
#include "common/base/crc32c.h"
#include "common/wire/messages/backup_description.h"

enum { ENVELOPE_MAGIC = 0x42424b45, ENVELOPE_MAGIC_BYTES = 4, ENVELOPE_CRC_BYTES = 4 };

enum err backup_envelope_encrypt(const struct remote_call *call, struct bytes *object,
                                 struct err_text *text)
{
    const char *key_pair_id = call->config->encryption_key_pair_id;
    struct data_key key;
    LOCAL_BYTES(wrapped);
    LOCAL_BYTES(block);
    uint8_t *data = bytes_extend(&block, object->size + ENCRYPTION_OVERHEAD_BYTES);
    memcpy(data + ENCRYPTION_IV_BYTES, object->data, object->size);
    enum err e = encryption_generate_key(call, key_pair_id, &key, &wrapped, text);
    memset(key.aad, 0, sizeof key.aad); /* The encrypted header already names the object. */
    if (e == ERR_NONE) {
        e = encryption_encrypt(&key, block.data, block.size, text);
    }
    encryption_erase_key(&key);
    if (e != ERR_NONE) {
        return ERR_INVALID;
    }
    struct backup_envelope envelope = {.key_pair_id = wire_str(key_pair_id),
                                       .wrapped_key = {wrapped.data, (int32_t)wrapped.size},
                                       .block = {block.data, (int32_t)block.size}};
    LOCAL_WIRE_OUT(out);
    wire_put_i32(&out, ENVELOPE_MAGIC);
    if (wire_encode(&wire_backup_envelope, 0, &envelope, &out) != ERR_NONE) {
        return ERR_FAIL(text, ERR_INVALID, "rsm.config.encryption.key.pair.id is too long");
    }
    wire_put_i32(&out, (int32_t)crc32c(out.bytes.data, out.bytes.size));
    object->size = 0;
    bytes_append(object, out.bytes.data, out.bytes.size);
    return ERR_NONE;
}

enum err backup_envelope_decrypt(const struct remote_call *call, struct bytes *object,
                                 struct err_text *text)
{
    if (object->size < ENVELOPE_MAGIC_BYTES + ENVELOPE_CRC_BYTES ||
        wire_load_be(object->data, ENVELOPE_MAGIC_BYTES) != ENVELOPE_MAGIC) {
        return ERR_NONE;
    }
    LOCAL_ARENA(arena);
    size_t size = object->size - ENVELOPE_CRC_BYTES;
    struct wire_in in =
        wire_in_of(object->data + ENVELOPE_MAGIC_BYTES, size - ENVELOPE_MAGIC_BYTES);
    struct backup_envelope envelope;
    if (crc32c(object->data, size) != wire_load_be(object->data + size, ENVELOPE_CRC_BYTES) ||
        wire_decode(&wire_backup_envelope, 0, &in, &envelope, &arena) != ERR_NONE) {
        return ERR_FAIL(text, ERR_CORRUPT, "its checksum or its structure is wrong");
    }
    struct data_key key = {0};
    LOCAL_BYTES(wrapped);
    bytes_append(&wrapped, envelope.wrapped_key.data, (size_t)envelope.wrapped_key.size);
    if (encryption_unwrap_key(call, wire_str_dup(&arena, envelope.key_pair_id), &wrapped, &key,
                              text) != ERR_NONE) {
        return ERR_INVALID;
    }
    LOCAL_BYTES(block);
    bytes_append(&block, envelope.block.data, (size_t)envelope.block.size);
    enum err e = encryption_decrypt(&key, block.data, block.size, text);
    encryption_erase_key(&key);
    RETURN_IF_ERROR(e);
    object->size = 0;
    bytes_append(object, block.data + ENCRYPTION_IV_BYTES, block.size - ENCRYPTION_OVERHEAD_BYTES);
    return ERR_NONE;
}
