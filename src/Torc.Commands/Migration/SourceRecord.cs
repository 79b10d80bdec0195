using Torc.Commands.Restore.Reading;

namespace Torc.Commands.Migration;

/// <summary>One item of a file or a server that is being imported.</summary>
public abstract record SourceRecord;

/// <param name="Database">The database number in the source, which may have more databases than Torc.</param>
/// <param name="Value">The key with its value in Torc's stored form.</param>
public sealed record KeyRecord(long Database, SavedValue Value) : SourceRecord;

/// <summary>A key whose value Torc cannot store. The records after it can still be read.</summary>
public sealed record UnsupportedRecord(long Database, byte[] Key, string Reason) : SourceRecord;

/// <summary>Precedes the first key of a snapshot whose format shows whether its server was part of a cluster.</summary>
public sealed record ClusterModeRecord(bool IsClusterNode) : SourceRecord;

public sealed record FunctionRecord(byte[] Code) : SourceRecord;

/// <summary>A cached script, which Redis 4 to 6 send to replicas for later calls of EVALSHA.</summary>
public sealed record ScriptRecord(byte[] Code) : SourceRecord;

/// <summary>A write command from an append-only file.</summary>
public sealed record CommandRecord(byte[][] Arguments) : SourceRecord;

/// <summary>Warns the operator that data other than a key was not imported.</summary>
public sealed record WarningRecord(string Text) : SourceRecord;
