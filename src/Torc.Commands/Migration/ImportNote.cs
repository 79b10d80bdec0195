namespace Torc.Commands.Migration;

/// <summary>The string in the system database that is not empty while an import may hold expiry times.</summary>
public static class ImportNote
{
    public static ReadOnlySpan<byte> Key => "import"u8;
}
