namespace Torc.Node.Clients.Access;

/// <summary>
/// The host's access to the file that the <c>aclfile</c> setting names. <see cref="RuleText"/> parses and writes its
/// content.
/// </summary>
public interface IUserFile
{
    /// <summary>The file's name, for error messages.</summary>
    string Name { get; }

    /// <summary>Returns the file's content, or null and an error message if it cannot be read.</summary>
    byte[]? Read(out string problem);

    /// <summary>Replaces the file's content atomically. Returns an error message, or null on success.</summary>
    string? Write(byte[] bytes);
}
