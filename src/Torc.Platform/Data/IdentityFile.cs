using Torc.Base;
using Torc.Platform.Disks;
using Torc.Storage.Disk;

namespace Torc.Platform.Data;

/// <summary>Reads and encodes the file that holds a data directory's identity.</summary>
public static class IdentityFile
{
    public const string FileName = "IDENTITY";
    public const string TemporaryName = "IDENTITY.new";

    private const string Advice =
        "Nothing was changed. Use another --data directory, or the Torc version that created this one. If the disk "
        + "damaged the file, start with an empty --data directory, and the node will fetch its data from the other "
        + "replicas.";

    /// <summary>
    /// Returns the identity, or null if the directory has none. Throws <see cref="DataDirectoryException"/> if the file
    /// is invalid.
    /// </summary>
    public static Identity? Read(IDisk disk, string directory)
    {
        if (DirectoryFile.Read(disk, directory, FileName, Identity.BytesMax, Advice) is not { } bytes)
            return null;
        if (!Identity.TryDecode(bytes, out Identity? identity, out string problem))
            throw new DataDirectoryException($"{Path.Combine(directory, FileName)}: {problem}. {Advice}");
        return identity;
    }

    public static byte[] Encode(Identity identity)
    {
        using var bytes = new ByteWriter();
        identity.Encode(bytes);
        return bytes.Written.ToArray();
    }
}
