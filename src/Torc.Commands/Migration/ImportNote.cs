namespace Torc.Commands.Migration;

/// <summary>
/// Names the key in the system database that marks an unfinished import. While its value is not empty, expiry times may
/// still be postponed by <see cref="PostponedExpiry"/>.
/// </summary>
public static class ImportNote
{
    public static ReadOnlySpan<byte> Key => "import"u8;
}
