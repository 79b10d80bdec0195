using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Platform.Settings;

namespace Torc.Services.Users;

internal sealed class UserFile(string path) : IUserFile
{
    public string Name => path;

    public byte[]? Read(out string problem)
    {
        try
        {
            using FileStream file = File.OpenRead(path);
            byte[] bytes = new byte[ClusterMap.UsersBytesMax + 1];
            int length = file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
            problem = length == bytes.Length
                ? $"{path} is larger than {ClusterMap.UsersBytesMax} bytes, which is the limit for all users together."
                : "";
            return length == bytes.Length ? null : bytes[..length];
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            problem = error is FileNotFoundException or DirectoryNotFoundException
                ? $"the file {path} does not exist. Create it; it may be empty."
                : $"{path} cannot be read: {error.Message}";
            return null;
        }
    }

    public string? Write(byte[] bytes)
    {
        try
        {
            AtomicFile.Replace(path, bytes);
            return null;
        }
        catch (SettingException error)
        {
            return error.Message;
        }
    }
}
