//! The keys that say where backups go, and how.

use super::{Property, key, secret};

pub(super) const PROPERTIES: &[Property] = &[
    key(
        "zeebe.broker.data.backup.store",
        "NONE",
        "Where backups go: NONE, S3, GCS, AZURE or FILESYSTEM.",
    ),
    key(
        "zeebe.broker.data.backup.appendOnly",
        "false",
        "Whether brokers only add to the store and delete nothing there, for keys that may not delete. Old backups are then deleted by somebody else.",
    ),
    key(
        "zeebe.broker.data.backup.filesystem.basePath",
        "",
        "FILESYSTEM: directory of the backups; it must exist.",
    ),
    key(
        "zeebe.broker.data.backup.s3.bucketName",
        "",
        "S3: the bucket; it must exist.",
    ),
    key(
        "zeebe.broker.data.backup.s3.endpoint",
        "",
        "S3: address of the server, such as https://s3.example.com; derived from the region if not given.",
    ),
    key(
        "zeebe.broker.data.backup.s3.region",
        "",
        "S3: region; AWS_REGION or AWS_DEFAULT_REGION if not given.",
    ),
    secret(
        "zeebe.broker.data.backup.s3.accessKey",
        "S3: access key; the environment's AWS credentials if not both keys are given.",
    ),
    secret("zeebe.broker.data.backup.s3.secretKey", "S3: secret key."),
    key(
        "zeebe.broker.data.backup.s3.apiCallTimeout",
        "PT180S",
        "S3: how long one call may take, retries included.",
    ),
    key(
        "zeebe.broker.data.backup.s3.forcePathStyleAccess",
        "true",
        "S3: whether the bucket is part of the path. Otherwise it is part of the host name, unless that is an IP address.",
    ),
    key(
        "zeebe.broker.data.backup.s3.basePath",
        "",
        "S3: prefix of all keys, without a slash at either end.",
    ),
    key(
        "zeebe.broker.data.backup.s3.maxConcurrentConnections",
        "16",
        "S3: how many calls may run at the same time.",
    ),
    key(
        "zeebe.broker.data.backup.s3.serverSideEncryption",
        "",
        "S3: how the server encrypts objects: AES256 (SSE-S3), aws:kms (SSE-KMS) or aws:kms:dsse; the bucket's own rule if not given.",
    ),
    key(
        "zeebe.broker.data.backup.s3.kmsKeyId",
        "",
        "S3: id or ARN of the key for SSE-KMS; the account's own key if not given.",
    ),
    secret(
        "zeebe.broker.data.backup.s3.ssecKey",
        "S3: key for SSE-C, 256 bits as Base64. Without it nobody can read the backups, a restore neither.",
    ),
    key(
        "zeebe.broker.data.backup.s3.storageClass",
        "",
        "S3: storage class of backup chunks, such as STANDARD_IA. Other objects, and chunks below the minimum billable size of the class, get the bucket's default. Archives are refused.",
    ),
    key(
        "zeebe.broker.data.backup.s3.objectLockDays",
        "0",
        "S3: how many days Object Lock keeps each new object; 0 for the bucket's own retention.",
    ),
    key(
        "zeebe.broker.data.backup.s3.objectLockMode",
        "GOVERNANCE",
        "S3: who may end that retention early: with GOVERNANCE accounts that have a special permission, with COMPLIANCE nobody.",
    ),
    key(
        "zeebe.broker.data.backup.gcs.bucketName",
        "",
        "GCS: the bucket; it must exist.",
    ),
    key(
        "zeebe.broker.data.backup.gcs.basePath",
        "",
        "GCS: prefix of all objects.",
    ),
    key(
        "zeebe.broker.data.backup.gcs.host",
        "",
        "GCS: address of the server, for private endpoints and emulators; Google's if not given.",
    ),
    key(
        "zeebe.broker.data.backup.gcs.auth",
        "AUTO",
        "GCS: AUTO for the credentials in GOOGLE_APPLICATION_CREDENTIALS or of this machine, NONE for an emulator.",
    ),
    key(
        "zeebe.broker.data.backup.azure.basePath",
        "",
        "AZURE: the container. All of it belongs to the backups of one cluster.",
    ),
    key(
        "zeebe.broker.data.backup.azure.createContainer",
        "true",
        "AZURE: whether brokers create the container if it is missing.",
    ),
    secret(
        "zeebe.broker.data.backup.azure.connectionString",
        "AZURE: connection string of the account; endpoint, name, key and token are then not read.",
    ),
    key(
        "zeebe.broker.data.backup.azure.endpoint",
        "",
        "AZURE: address of the account's blob storage, such as https://account.blob.core.windows.net; derived from the account's name if not given.",
    ),
    key(
        "zeebe.broker.data.backup.azure.accountName",
        "",
        "AZURE: name of the account; the first part of the endpoint's name if not given.",
    ),
    secret(
        "zeebe.broker.data.backup.azure.accountKey",
        "AZURE: key of the account; the environment's identity if there is neither key nor token.",
    ),
    secret(
        "zeebe.broker.data.backup.azure.sasToken.value",
        "AZURE: shared access signature instead of a key.",
    ),
    key(
        "zeebe.broker.data.backup.azure.sasToken.type",
        "",
        "AZURE: kind of that signature: delegation, service or account. All are used alike.",
    ),
    secret(
        "zeebe.broker.data.backup.encryption.key",
        "Key with which backups are encrypted before they leave the broker, as 'openssl rand -base64 32' prints; not encrypted if not given.",
    ),
    key(
        "zeebe.broker.data.backup.encryption.keyFile",
        "",
        "File with that key.",
    ),
    key(
        "zeebe.broker.data.backup.encryption.keyCommand",
        "",
        "Command that prints that key, run by sh at the start.",
    ),
    key(
        "zeebe.broker.data.backup.encryption.allowUnencrypted",
        "false",
        "Whether a broker without a key may write to a store that has encrypted backups.",
    ),
];
