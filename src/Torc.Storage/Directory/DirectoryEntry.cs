namespace Torc.Storage.Directory;

/// <summary>A key's hash and the address of its record, for bulk loading a <see cref="KeyDirectory"/>.</summary>
public readonly record struct DirectoryEntry(ulong Hash, long Address);
