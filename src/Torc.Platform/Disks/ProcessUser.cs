using System.Globalization;
using Torc.Base;

namespace Torc.Platform.Disks;

internal static class ProcessUser
{
    /// <summary>The user's name, or the user ID if it has no name, as is common in a container.</summary>
    internal static string Name
    {
        get
        {
            try
            {
                if (Environment.UserName is { Length: > 0 } name)
                    return name;
            }
            catch (IOException)
            {
                // The user database is missing or cannot be read.
            }
            return PortableMode.IsOn ? "unknown" : Libc.UserId().ToString(CultureInfo.InvariantCulture);
        }
    }
}
