namespace Torc.Platform.Settings;

public enum RedisVersionChoice { Auto, Redis8, Redis7 }
