namespace Torc.Storage;

/// <summary>Whether a caller is about to read or write a record.</summary>
public enum RecordUse
{
    Read,
    Write,
}
